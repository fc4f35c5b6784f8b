import { describe, expect, test } from 'vitest';
import { aborted } from '../../../lib/core/util/abort.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Leadership } from '../../../lib/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';
import { allowWarning } from '../../support/stage/warnings.ts';

/** Campaigns with the label of the process as its value. */
function campaign({ holdfast, label }: Process): Promise<Leadership> {
  return holdfast.election('it').campaign(label);
}

/** Lets the first process lead, and the others wait in order. */
async function elect(...labels: readonly string[]) {
  const stage = new Stage();
  const processes = labels.map((label) => stage.process(label));
  const campaigns = [];
  for (const process of processes) {
    campaigns.push(campaign(process));
    await stage.advance(100);
  }
  const leadership = await stage.run(campaigns[0] as Promise<Leadership>);
  return { stage, processes, campaigns, leadership };
}

describe('a campaign', () => {
  test('is won in order of arrival, in terms that grow', async () => {
    const { stage, processes, campaigns, leadership } = await elect('a', 'b', 'c');
    const [a] = processes as [Process];
    expect(await stage.run(a.holdfast.election('it').explain())).toMatchObject({
      holders: [{ label: 'a' }],
      waiting: ['b', 'c'],
    });
    await stage.run(leadership.resign());
    const second = await stage.run(campaigns[1] as Promise<Leadership>);
    await stage.run(second.resign());
    const third = await stage.run(campaigns[2] as Promise<Leadership>);
    expect([second.value, third.value]).toEqual(['b', 'c']);
    expect(second.term).toBeGreaterThan(leadership.term);
    expect(third.term).toBeGreaterThan(second.term);
  });

  test('costs what a lock costs', async () => {
    const { stage, processes, leadership } = await elect('a');
    await stage.run(leadership.resign());
    expect(processes[0]?.sent).toEqual(['taken', 'released']);
  });
});

guarantee(
  'the next leader starts only after the work of the last one has ended',
  { without: 'leader-resigns-while-body-runs' },
  async (library) => {
    const stage = new Stage(library);
    const events: string[] = [];
    const lead = ({ holdfast, clock, label }: Process) =>
      holdfast.election('it').lead(label, async () => {
        events.push(`${label} begins`);
        await sleep(clock, 2_000);
        events.push(`${label} ends`);
        return label;
      });
    await stage.run(Promise.all([lead(stage.process('a')), lead(stage.process('b'))]));
    return events.join() === 'a begins,a ends,b begins,b ends';
  },
);

test.each([
  ['an operator ends the leadership', 'end', 'b begins, a ends'],
  ['the leader resigns', 'resign', 'a ends, b begins'],
  ['the leader transfers the leadership', 'transfer', 'a ends, b begins'],
  ["the signal of the leader's call aborts", 'abort', 'a ends, b begins'],
] as const)('a leader takes 3 s to stop after %s (%s): %s', async (_, way, order) => {
  const stage = new Stage();
  const [a, b, operator] = await stage.processes('a', 'b', 'operator');
  const stop = new AbortController();
  const events: string[] = [];
  const work = async (leadership: Leadership) => {
    await sleep(a.clock, 1_000);
    if (way === 'resign') await leadership.resign();
    if (way === 'transfer') await leadership.transferTo('b');
    if (way === 'abort') stop.abort();
    await aborted(leadership.signal);
    await sleep(a.clock, 3_000);
    events.push('a ends');
    // Keeps `lead` from campaigning again after the operator's end.
    stop.abort();
  };
  const first = a.holdfast.election('it').lead('a', work, { signal: stop.signal });
  await stage.advance(100);
  const second = b.holdfast.election('it').lead('b', () => events.push('b begins'));
  const election = operator.holdfast.election('it');
  const [leader] = (await stage.run(election.explain())).holders;
  if (way === 'end') await stage.run(election.end(leader?.id ?? ''));
  await stage.run(Promise.all([first, second]));
  expect(events.join(', ')).toBe(order);
});

describe('leading', () => {
  test('throws what its body throws', async () => {
    const stage = new Stage();
    const failure = new Error('of the body');
    const { holdfast } = stage.process('a');
    const leading = holdfast.election('it').lead('a', () => Promise.reject(failure));
    await expect(stage.run(leading)).rejects.toBe(failure);
  });

  test('starts again after a loss, with a new term', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    const terms: number[] = [];
    const leading = a.holdfast.election('it').lead('a', async ({ term, signal }) => {
      terms.push(term);
      if (terms.length > 1) return 'done';
      a.isCutOff = () => true;
      await aborted(signal);
      a.isCutOff = () => false;
      throw signal.reason;
    });
    expect(await stage.run(leading)).toBe('done');
    expect(terms).toHaveLength(2);
    expect(terms[1]).toBeGreaterThan(terms[0] ?? 0);
  });

  test('starts again after an outage, however long it was', async () => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const stage = new Stage();
    const a = stage.process('a');
    let begun = 0;
    const leading = a.holdfast.election('it').lead('a', async ({ signal }) => {
      begun += 1;
      if (begun > 1) return 'done';
      a.isCutOff = () => true;
      await aborted(signal);
      return 'lost';
    });
    await stage.advance(300_000);
    expect(begun).toBe(1);
    a.isCutOff = () => false;
    expect(await stage.run(leading)).toBe('done');
  });

  test('goes on waiting for its first turn through an outage, however long it is', async () => {
    allowWarning('HOLDFAST_KEEPS_FAILING');
    const stage = new Stage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const leadership = await stage.run(campaign(a));
    const leading = b.holdfast.election('it').lead('b', () => 'done');
    await stage.advance(2_000);
    b.isCutOff = () => true;
    await stage.advance(300_000);
    b.isCutOff = () => false;
    await stage.run(leadership.resign());
    expect(await stage.run(leading)).toBe('done');
  });

  test('fails when the table has never responded', async () => {
    const stage = new Stage();
    const a = stage.process('a');
    a.isCutOff = () => true;
    const leading = a.holdfast.election('it').lead('a', () => 'done');
    await expect(stage.run(leading)).rejects.toMatchObject({ code: 'store-unavailable' });
  });

  describe.each(['signal', 'close'] as const)('ends quietly with: %s', (end) => {
    /** Ends the second process while it waits, while it leads, or before it asks. */
    async function endWhile(moment: 'waiting' | 'leading' | 'idle', error?: Error) {
      const stage = new Stage();
      const [a, b] = [stage.process('a'), stage.process('b')];
      const controller = new AbortController();
      const stop = () => {
        if (end === 'signal') controller.abort(new Error('enough'));
        else void b.holdfast.close();
      };
      if (moment === 'waiting') await stage.run(campaign(a));
      if (moment === 'idle') stop();
      const body = async ({ signal }: Leadership) => {
        await aborted(signal);
        throw error ?? signal.reason;
      };
      const { signal } = controller;
      const leading = b.holdfast.election('it').lead('b', body, { signal });
      const result = leading.catch((thrown: unknown) => thrown);
      await stage.advance(2_000);
      if (moment !== 'idle') stop();
      return stage.run(result);
    }

    test('before its turn', async () => {
      expect(await endWhile('waiting')).toBeUndefined();
      expect(await endWhile('idle')).toBeUndefined();
    });

    test('when its body passes the abort on, but not with another error', async () => {
      expect(await endWhile('leading')).toBeUndefined();
      const abort = Object.assign(new Error('aborted'), { name: 'AbortError' });
      expect(await endWhile('leading', abort)).toBeUndefined();
      const failure = new Error('of the body');
      expect(await endWhile('leading', failure)).toBe(failure);
    });
  });

  test.each(['signal', 'close'] as const)('lets its body end with: %s', async (end) => {
    const stage = new Stage();
    const { holdfast } = stage.process('a');
    const controller = new AbortController();
    const { signal } = controller;
    const leading = holdfast.election('it').lead(
      'a',
      async (leadership) => {
        await aborted(leadership.signal);
        return leadership.remainingMs() > 0;
      },
      { signal },
    );
    await stage.advance(20_000);
    if (end === 'signal') controller.abort(new Error('enough'));
    else await stage.run(holdfast.close());
    expect(await stage.run(leading)).toBe(true);
  });
});

describe('a proclamation', () => {
  test('changes the value within a term', async () => {
    const { stage, processes, leadership } = await elect('a', 'b');
    await stage.run(leadership.proclaim({ port: 8_080 }));
    expect(leadership.value).toEqual({ port: 8_080 });
    const leader = await stage.run((processes[1] as Process).holdfast.election('it').leader());
    expect(leader).toEqual({ value: { port: 8_080 }, term: leadership.term, label: 'a' });
  });

  test('does not replace a later one if it arrives late', async () => {
    const { stage, processes, leadership } = await elect('a');
    const [a] = processes as [Process];
    a.next('proclaimed', { kind: 'delay', byMs: 1_500 });
    const both = [leadership.proclaim('first'), leadership.proclaim('second')];
    await stage.run(Promise.all(both));
    await stage.advance(3_000);
    expect((await stage.run(a.holdfast.election('it').leader()))?.value).toBe('second');
    expect(leadership.value).toBe('second');
  });

  test('fails once the leadership is over', async () => {
    const { stage, leadership } = await elect('a');
    await stage.run(leadership.resign());
    const proclaiming = leadership.proclaim('address');
    await expect(proclaiming).rejects.toMatchObject({ code: 'hold-ended', reason: 'released' });
  });
});

describe('a transfer', () => {
  test('ends lead(), which does not campaign again', async () => {
    const stage = new Stage();
    const [a, b] = await stage.processes('a', 'b');
    const leading = a.holdfast.election('it').lead('a', async (leadership) => {
      void campaign(b);
      await sleep(stage.clock, 1_000);
      return leadership.transferTo('b');
    });
    expect(await stage.run(leading)).toEqual({ outcome: 'released' });
    await stage.advance(5_000);
    expect(await stage.run(a.holdfast.election('it').explain())).toMatchObject({
      holders: [{ label: 'b' }],
      waiting: [],
    });
  });

  test('elects its candidate out of turn', async () => {
    const { stage, campaigns, leadership } = await elect('a', 'b', 'c');
    const transferring = leadership.transferTo('c');
    const next = await stage.run(campaigns[2] as Promise<Leadership>);
    expect(leadership.signal.reason).toMatchObject({ reason: 'released' });
    expect(next.term).toBeGreaterThan(leadership.term);
    expect(await stage.run(transferring)).toEqual({ outcome: 'released' });
    await stage.run(next.resign());
    expect((await stage.run(campaigns[1] as Promise<Leadership>)).value).toBe('b');
  });

  test.each([
    ['released', 'restarted', 1_000],
    ['not-a-candidate', 'a', 60_000],
  ])('reports %s, and %s leads, if its candidate died %d ms ago', async (outcome, value, agoMs) => {
    const table = new VirtualTable();
    const { clock } = table;
    const election = table.process('a').holdfast.election('it');
    const leadership = await clock.run(election.campaign('a'));
    const start = async (label: string, published = label) => {
      const process = table.process(label);
      void process.holdfast.election('it').campaign(published);
      await clock.advance(500);
      return process;
    };
    await start('b');
    (await start('c')).clock.stop();
    await clock.advance(agoMs);
    if (value === 'restarted') await start('c', value);
    expect(await clock.run(leadership.transferTo('c'))).toEqual({ outcome });
    await clock.advance(5_000);
    expect(await clock.run(election.leader())).toMatchObject({ value });
  });

  test('changes nothing if its candidate is not waiting', async () => {
    const { stage, leadership } = await elect('a', 'b');
    expect(await stage.run(leadership.transferTo('c'))).toEqual({ outcome: 'not-a-candidate' });
    expect(leadership.remainingMs()).toBeGreaterThan(0);
  });

  test.each([
    ['is lost', { kind: 'drop' }],
    ['has no response', { kind: 'lose-answer' }],
  ] as const)('elects its candidate even if the request %s', async (_, fault) => {
    const { stage, processes, campaigns, leadership } = await elect('a', 'b', 'c');
    processes[0]?.next('released', fault);
    expect(await stage.run(leadership.transferTo('c'))).toEqual({ outcome: 'released' });
    expect((await stage.run(campaigns[2] as Promise<Leadership>)).value).toBe('c');
  });
});

describe('the leader', () => {
  test('is undefined at first, after a resignation, and after a death', async () => {
    const stage = new Stage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const leader = () => stage.run(b.holdfast.election('it').leader());
    expect(await leader()).toBeUndefined();
    await stage.run((await stage.run(campaign(a))).resign());
    expect(await leader()).toBeUndefined();
    await stage.run(campaign(a));
    await stage.advance(60_000);
    expect(await leader()).toMatchObject({ label: 'a' });
    a.clock.stop();
    await stage.advance(20_000);
    expect(await leader()).toBeUndefined();
  });
});
