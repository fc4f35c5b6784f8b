import { describe, expect, test } from 'vitest';
import { decodeId, layoutOf, textOfId } from '../../../lib/naming/id-layout.ts';
import * as naming from '../../../lib/naming/index.ts';
import { afterRequest } from '../../behavior/sweep/mishaps.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';
import { allowWarning } from '../../support/stage/warnings.ts';

type Naming = Pick<typeof naming, 'ids'>;
const AWAY = { reason: 'unavailable', retryable: true, message: 'away' } as const;

/** Ids with room for two processes, and for 2,048 in each millisecond. */
function idsOf(process: Process, library: Naming = naming, reserveMs = 1_000) {
  return library.ids(process.holdfast, 'it', { as: 'number', slotBits: 1, reserveMs });
}

/** Issues ids until the reservation is used up, or `most` are issued. */
function issue(ids: { next(): number }, most: number): number[] {
  const issued: number[] = [];
  try {
    while (issued.length < most) issued.push(ids.next());
  } catch (error) {
    if ((error as { code?: string }).code !== 'ids-exhausted') throw error;
  }
  return issued;
}

/** Waits until the process gets a slot. */
async function takeOver(stage: Stage, process: Process, library: Naming): Promise<void> {
  const begin = () => idsOf(process, library).ready();
  const isFull = () =>
    stage.run(begin()).then(
      () => false,
      () => true,
    );
  while (await isFull()) await stage.advance(20);
}

guarantee(
  'ids: the next owner of a slot starts after ids that were made ahead of time',
  { without: 'ids-reserved-again' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b, c] = await stage.processes('a', 'b', 'c');
    await stage.run(Promise.all([idsOf(a, library).ready(), idsOf(b, library).ready()]));
    const ids = idsOf(a, library);
    let last = 0;
    for (let count = 0; count < 1_000_000; count += 1) last = ids.next();
    await stage.run(a.holdfast.close());
    await takeOver(stage, c, library);
    return idsOf(c, library).next() > last;
  },
);

guarantee(
  'ids: a process that issued none does not free timestamps that were used before it',
  { without: 'ids-released-unused' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b, c, d] = await stage.processes('a', 'b', 'c', 'd');
    await stage.run(Promise.all([idsOf(a, library).ready(), idsOf(b, library).ready()]));
    const last = issue(idsOf(a, library), 1_000_000).at(-1) ?? 0;
    await stage.run(a.holdfast.close());
    await takeOver(stage, c, library);
    await stage.run(c.holdfast.close());
    await takeOver(stage, d, library);
    return idsOf(d, library).next() > last;
  },
);

guarantee(
  'ids: a process issues none beyond its reservation, whatever its clock says',
  { without: 'ids-by-the-clock' },
  async (library) => {
    const stage = new Stage(library);
    const [a] = await stage.processes('a');
    await stage.run(idsOf(a, library).ready());
    a.network.isolate();
    await stage.advance(5_000);
    return issue(idsOf(a, library), 1).length === 0;
  },
);

guarantee(
  'ids: processes that look for a slot at the same moment get different ones',
  { without: 'ids-reserve-unconditional' },
  async (library) => {
    const stage = new Stage(library);
    for (let round = 0; round < 8; round += 1) {
      const processes = await stage.processes(`a${round}`, `b${round}`);
      await stage.run(Promise.all(processes.map((process) => idsOf(process, library).ready())));
      const slots = processes.map((process) => {
        const ids = idsOf(process, library);
        return ids.decode(ids.next()).slot;
      });
      if (slots[0] === slots[1]) return false;
      await stage.run(Promise.all(processes.map(({ holdfast }) => holdfast.close())));
      await stage.advance(2_000);
    }
    return true;
  },
);

guarantee(
  'ids: a late copy of a request does not free a later reservation',
  { without: 'ids-released-by-a-copy' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b, c] = await stage.processes('a', 'b', 'c');
    await stage.run(Promise.all([idsOf(a, library).ready(), idsOf(b, library).ready()]));
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 5_000 });
    await stage.run(a.holdfast.close());
    await stage.advance(2_000);
    await stage.run(idsOf(c, library, 60_000).ready());
    const reserved = () => stage.table.snapshot().map(({ until }) => Number(until ?? 0));
    const before = Math.max(...reserved());
    await stage.advance(5_000);
    return Math.max(...reserved()) >= before;
  },
);

describe('ids', () => {
  test('increase even if the layout has too few for the load, and cost no request', async () => {
    const stage = new Stage();
    const [a] = await stage.processes('a');
    await stage.run(idsOf(a).ready());
    stage.ledger.clear();
    const issued = issue(idsOf(a), 100_000);
    expect(issued).toHaveLength(100_000);
    expect(issued.every((id, index) => index === 0 || id > (issued[index - 1] ?? 0))).toBe(true);
    expect(stage.ledger.arrivals).toEqual([]);
  });

  test('carry the time of the table for hours, whatever the wall clock says', async () => {
    const stage = new Stage();
    const a = stage.process('a', { wallOffsetMs: -7 * 3_600_000 });
    const ids = naming.ids(a.holdfast, 'it');
    await stage.run(ids.ready());
    await stage.advance(3_600_000);
    const { timeMs, sequence } = ids.decode(ids.next());
    expect(Math.abs(timeMs - stage.clock.wallMs())).toBeLessThan(3_000);
    expect(sequence).toBe(0);
    const [row] = stage.table.snapshot().filter(({ until }) => until !== undefined);
    expect(Number(row?.until) - stage.clock.wallMs()).toBeLessThan(65_000);
  });

  test('are issued during an outage until the reservation is used up', async () => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const stage = new Stage();
    const [a] = await stage.processes('a');
    const ids = idsOf(a, naming, 60_000);
    expect(() => ids.next()).toThrow(expect.objectContaining({ code: 'ids-exhausted' }));
    await stage.run(ids.ready());
    a.failing = AWAY;
    await stage.advance(35_000);
    expect(ids.next()).toBeGreaterThan(0);
    await stage.advance(60_000);
    const issued = issue(ids, 100_000);
    expect(issued.length).toBeLessThan(100_000);
    a.failing = undefined;
    await stage.run(ids.ready(), 60_000);
    expect(ids.next()).toBeGreaterThan(issued.at(-1) ?? 0);
  });

  test.each(['lose-answer', 'drop', 'error-after'] as const)(
    'are reserved once after: %s',
    async (kind) => {
      const stage = new Stage();
      const [a] = await stage.processes('a');
      const isReservation = (request: object) => JSON.stringify(request).includes('"until"');
      const scripted = a.network.onNextWrite({ kind }, isReservation);
      await stage.run(idsOf(a).ready(), 20_000);
      expect(scripted.hit).toBe(true);
      expect(idsOf(a).next()).toBeGreaterThan(0);
    },
  );

  test('free their slot within 63 seconds after their process has died', async () => {
    const stage = new Stage();
    const [a, b, c] = await stage.processes('a', 'b', 'c');
    const open = ({ holdfast }: Process) => naming.ids(holdfast, 'it', { slotBits: 1 });
    await stage.run(Promise.all([open(a).ready(), open(b).ready()]));
    await expect(stage.run(open(c).ready())).rejects.toMatchObject({ code: 'slots-full' });
    const { slot } = open(a).decode(open(a).next());
    a.clock.stop();
    await stage.advance(63_000);
    await stage.run(open(c).ready());
    expect(open(c).decode(open(c).next()).slot).toBe(slot);
  });

  test.each([
    ['earlier', 1_000],
    ['at the same moment', 0],
  ])('name the holders of all slots, which have come %s', async (_, gapMs) => {
    const stage = new Stage();
    const results: Promise<unknown>[] = [];
    for (const label of ['a', 'b', 'c']) {
      const ids = naming.ids(stage.process(label).holdfast, 'it', { slotBits: 1 });
      const holder = () => ({ number: ids.decode(ids.next()).slot, label });
      results.push(ids.ready().then(holder, (error) => error));
      if (gapMs > 0) await stage.advance(gapMs);
    }
    const ended = await stage.run(Promise.all(results));
    const error = ended.find((each) => each instanceof naming.SlotsFullError);
    expect(error?.holders.map(({ number }) => number)).toEqual([0, 1]);
    expect(ended).toEqual(
      expect.arrayContaining(error?.holders.map(({ number, label }) => ({ number, label })) ?? []),
    );
  });

  test('free their slot when the instance closes', async () => {
    const stage = new Stage();
    const [a, b, c] = await stage.processes('a', 'b', 'c');
    const ids = idsOf(a, naming, 60_000);
    await stage.run(Promise.all([ids.ready(), idsOf(b, naming, 60_000).ready()]));
    const full = { code: 'slots-full', message: expect.stringMatching(/2 processes .*[ab].*[ab]/) };
    await expect(stage.run(idsOf(c).ready())).rejects.toMatchObject(full);
    const last = ids.next();
    await stage.run(a.holdfast.close());
    expect(() => ids.next()).toThrow(/no reserved timestamps/);
    await expect(ids.ready()).rejects.toMatchObject({ code: 'closed' });
    await stage.run(idsOf(c).ready());
    expect(idsOf(c).decode(idsOf(c).next()).slot).toBe(ids.decode(last).slot);
  });

  test('of one name always have the same layout', async () => {
    const stage = new Stage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(idsOf(a).ready());
    const before = stage.table.snapshot();
    const mismatch = { code: 'layout-mismatch' };
    await expect(stage.run(naming.ids(b.holdfast, 'it').ready())).rejects.toMatchObject(mismatch);
    expect(stage.table.snapshot()).toEqual(before);
  });

  test('are available as bigint, number or text, which sort alike', async () => {
    const stage = new Stage();
    const [a] = await stage.processes('a');
    const texts = naming.ids(a.holdfast, 'texts', { as: 'string' });
    const numbers = naming.ids(a.holdfast, 'numbers', { as: 'number' });
    await stage.run(Promise.all([texts.ready(), numbers.ready()]));
    const issued = Array.from({ length: 100 }, () => texts.next());
    expect(issued.toSorted()).toEqual(issued);
    expect(new Set(issued.map(({ length }) => length))).toEqual(new Set([16]));
    expect(texts.decode(issued[7] ?? '')).toMatchObject({ sequence: 7 });
    const number = numbers.next();
    expect(Number.isSafeInteger(number)).toBe(true);
    expect(numbers.decode(number)).toMatchObject({ sequence: 0 });
  });

  test('refuse invalid options before any request', async () => {
    const stage = new Stage();
    const [{ holdfast }] = await stage.processes('a');
    const make = (options: object) => () => naming.ids(holdfast, 'x', options);
    expect(make({ as: 'number', slotBits: 9 })).toThrow(/slotBits: .*1 to 8/);
    expect(make({ slotBits: 17 })).toThrow(/slotBits: .*1 to 16/);
    expect(make({ as: 'uuid' })).toThrow(/as: expected/);
    expect(make({ reserveMs: 1 })).toThrow(/reserveMs/);
    expect(stage.ledger.arrivals).toEqual([]);
  });
});

guarantee(
  'ids: ready() succeeds if the clock is set during any one of its requests',
  { without: { 'ids-ask-for-the-time-once': 'succeeds' } },
  async (library) => {
    const errorsMs: number[] = [];
    // The requests fix the layout, read a slot, and reserve it.
    for (const request of [1, 2, 3]) {
      const stage = new Stage(library);
      const a = stage.process('a');
      afterRequest(stage, a, request, () => a.clock.stepWall(60_000));
      const orders = library.ids(a.holdfast, 'orders');
      const error = await stage.run(orders.ready()).catch((thrown: unknown) => thrown);
      if (error !== undefined) expect(error).toMatchObject({ code: 'clock-unknown' });
      else errorsMs.push(orders.decode(orders.next()).timeMs - stage.clock.wallMs());
    }
    return {
      succeeds: errorsMs.length === 3,
      datesIdsRight: errorsMs.every((errorMs) => Math.abs(errorMs) < 2_000),
    };
  },
);

guarantee(
  'ids: next() goes on if the machine is suspended during a renewal',
  { without: { 'ids-follow-an-outdated-renewal': 'neverThrows' } },
  async (library) => {
    const made: bigint[] = [];
    const errorsMs: number[] = [];
    // The response arrives after the suspension, or is lost, so that the write is sent again.
    for (const fault of [{ kind: 'delay-answer', byMs: 50 }, { kind: 'drop' }] as const) {
      const stage = new Stage(library);
      const a = stage.process('a');
      const orders = library.ids(a.holdfast, 'orders');
      await stage.run(orders.ready());
      a.network.onNextWrite(fault);
      await stage.advance(20_025);
      a.clock.suspend();
      await stage.advance(600_000);
      a.clock.resume();
      for (let ms = 0; ms < 2_000; ms += 2) {
        await stage.advance(2);
        await Promise.resolve()
          .then(() => made.push(orders.next()))
          .catch((error) => expect(error).toMatchObject({ code: 'ids-exhausted' }));
      }
      await stage.advance(25_000);
      errorsMs.push(orders.decode(orders.next()).timeMs - stage.clock.wallMs());
    }
    return {
      neverThrows: made.length === 2_000,
      catchesUp: errorsMs.every((errorMs) => Math.abs(errorMs) < 2_000),
    };
  },
);

test('ids: ready() asks a table that sends no date only twice', async () => {
  const stage = new Stage();
  stage.dated = false;
  const a = stage.process('a');
  await expect(stage.run(idsOf(a).ready())).rejects.toMatchObject({ code: 'clock-unknown' });
  // Each try writes the layout, and lists the slots.
  expect(a.sent).toHaveLength(4);
});

describe('the layout of an id', () => {
  const layout = layoutOf(63, 10);

  test('can be decoded from every kind of id', () => {
    const id = (123n << 22n) | (5n << 12n) | 6n;
    const decoded = { timeMs: Date.UTC(2025, 0) + 123, slot: 5, sequence: 6 };
    expect(decodeId(layout, id)).toEqual(decoded);
    expect(decodeId(layout, Number(id))).toEqual(decoded);
    expect(decodeId(layout, textOfId(id))).toEqual(decoded);
  });

  test.each([-1n, 1n << 63n, 1.5, 'abc', 'W'.repeat(16), ''])(
    'refuses a value that is no id: %s',
    (id) => {
      expect(() => decodeId(layout, id)).toThrow(/id: expected an id of 63 bits/);
    },
  );
});
