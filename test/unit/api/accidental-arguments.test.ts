/** What the sweep of `test/contract` can't see: the effects of an argument, and correct programs. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventPattern } from '../../../functions/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadUnusedLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

function open(lib: Library) {
  const stage = new Stage(lib);
  return { lib, stage, holdfast: stage.process('one').holdfast };
}

/** A library emits each message once, so a case that expects none precedes one that causes it. */
const unused = await loadUnusedLibrary();

function openUnused() {
  return { ...open(unused), warnings: captureWarnings() };
}

async function* rows() {
  yield 1;
}

describe('drain()', () => {
  async function drain(...given: unknown[]) {
    const { lib, stage, holdfast, warnings } = openUnused();
    const member = await stage.run(lib.group(holdfast, 'web').join());
    const startMs = stage.clock.monotonicMs();
    await stage.run(Reflect.apply(member.drain, member, given));
    const seconds = Math.round((stage.clock.monotonicMs() - startMs) / 1_000);
    const { members } = await stage.run(lib.group(stage.process('two').holdfast, 'web').view());
    expect(members).toEqual([]);
    return { seconds, warnings };
  }

  test.each([Number.NaN, '', Symbol('ms')])('warns of the time %o, and leaves', async (forMs) => {
    const warnings = [expect.stringMatching(/^forMs: .* leaves at once$/)];
    expect(await drain(forMs)).toEqual({ seconds: 0, warnings });
  });

  test.each([
    [3_000, 3, 'ignores it'],
    [Infinity, 0, 'leaves at once'],
  ])('warns of a wrong signal, and leaves a wait of %d ms', async (forMs, seconds, reading) => {
    const warnings = [expect.stringMatching(`^signal: .*AbortController, so drain.. ${reading}`)];
    expect(await drain(forMs, { signal: new AbortController() })).toEqual({ seconds, warnings });
  });

  test.each(['3000', { valueOf: () => 3_000 }])('waits for %o without a warning', async (forMs) => {
    expect(await drain(forMs)).toEqual({ seconds: 3, warnings: [] });
  });
});

describe('a generator function', () => {
  guarantee('does not use up a key of once', { without: 'once-takes-a-generator' }, async (lib) => {
    const { stage, holdfast } = open(lib);
    const options = { ignoreResult: true } as const;
    let runs = 0;
    await stage.run(lib.once(holdfast, 'key', rows, options).catch(() => {}));
    await stage.run(lib.once(holdfast, 'key', () => void runs++, options));
    return runs === 1;
  });

  test('gets a warning as a callback that the sweep has no call for', async () => {
    const { lib, stage, holdfast, warnings } = openUnused();
    lib.onChanges({ 'config.changed': rows });
    const context = { getRemainingTimeInMillis: () => 60_000 };
    const scheduled = lib.onSchedule(holdfast, rows.bind(null));
    await stage.run(scheduled({ schedule: 'report', time: 'noon' }, context));
    const owners = warnings.filter((it) => /generator/.test(it)).map((it) => it.split(':')[0]);
    expect(owners).toEqual(["onChanges() for 'config.changed'", 'onSchedule()']);
  });

  test('gets no warning as a result, or while it is still protected', async () => {
    const { lib, stage, holdfast, warnings } = openUnused();
    const lock = holdfast.lock('it');
    await stage.run(lock.using(async () => rows()));
    await stage.run(lock.using(async () => (await lock.using(rows, { reentrant: true })).next()));
    await stage.run(lib.quota(holdfast, 'it', { limit: 9, perMs: 1_000 }).use(1, rows));
    expect(warnings).toEqual([]);
  });
});

describe('a long name', () => {
  guarantee(
    'is refused before it is normalized',
    { without: 'any-name-is-normalized' },
    async (lib) => {
      const { stage, holdfast } = open(lib);
      const normalize = vi.spyOn(String.prototype, 'normalize');
      onTestFinished(() => normalize.mockRestore());
      const resolving = lib.names(holdfast, 'users').resolve(`a${'\u0301\u0323'.repeat(2_000)}`);
      await expect(stage.run(resolving)).rejects.toMatchObject({ argument: 'name' });
      return normalize.mock.calls.length === 0;
    },
  );

  test('is found if its form is short enough', async () => {
    const { lib, stage, holdfast } = openUnused();
    const users = lib.names(holdfast, 'users');
    await stage.run(users.claim(`${'a'.repeat(510)} b`, { owner: 'ada' }));
    const spelling = `${'\u{1d41a}'.repeat(510)}${' \u200d'.repeat(9_000)}b`;
    expect(await stage.run(users.resolve(spelling))).toMatchObject({ owner: 'ada' });
  });
});

test('a boolean option gets a warning only if its value says the opposite', async () => {
  const { stage, holdfast, warnings } = openUnused();
  const lock = holdfast.lock('it');
  for (const value of ['true', '1', 1, 0, '', null, 'false'] as never[]) {
    await stage.run(lock.using(() => {}, { reentrant: value }));
  }
  for (const value of ['false', 0, 'true'] as never[]) {
    await stage.run(lock.end('nobody', { immediate: value }));
  }
  expect(warnings).toEqual([
    "reentrant: expected true or false, got 'false', so it counts as true",
    "immediate: expected true or false, got 'true', so it counts as false",
  ]);
});

test.each([
  ['Europe/London', '@every 1h', 0],
  ['UTC', '0 3 * * *', 0],
  ['Europe/London', '0 3 * * *', 1],
])(
  "an empty time zone on a machine in %s, with '%s', has %d warnings",
  async (zone, cron, count) => {
    vi.stubEnv('TZ', zone);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { lib, stage, holdfast, warnings } = openUnused();
    await stage.run(lib.schedule(holdfast, 'it', cron, () => {}, { timeZone: '' }).stop());
    expect(warnings).toEqual(Array(count).fill(expect.stringMatching(/^timeZone: .* machine's/)));
  },
);

test('a value that can match nothing gets a warning', async () => {
  const { lib, stage, holdfast, warnings } = openUnused();
  lib.group(holdfast, 'web').balancer({ zone: 1 as never });
  await stage.run(lib.endings(holdfast, 'it', { kind: 'slots', part: 3 as never }));
  eventPattern({ names: 'limits' as never });
  expect(warnings.map((it) => it.split(':')[0])).toEqual(['zone', 'part', 'names']);
});

test('end() refuses an id that is no string only if there is a holder', async () => {
  const { stage, holdfast } = openUnused();
  const end = () => stage.run(holdfast.lock('it').end(undefined as never));
  await end();
  await stage.run(holdfast.lock('it').acquire());
  await expect(end()).rejects.toMatchObject({ code: 'invalid-argument', argument: 'id' });
});

test('fence() refuses an empty attribute, which later transactions would use', async () => {
  const { stage, holdfast } = openUnused();
  const hold = await stage.run(holdfast.lock('it').acquire());
  const put = { TableName: 'items', Item: { id: 'a' } };
  expect(() => hold.fence(put, { attribute: '' })).toThrow(/^attribute: /);
});

test('acknowledge() refuses a reason that is no string, which later reads would fail on', async () => {
  const { lib, stage, holdfast } = openUnused();
  const limits = lib.config(holdfast, 'limits');
  await stage.run(limits.publish(1));
  const acknowledging = stage.run(limits.acknowledge({ reject: new Error('bad') as never }));
  await expect(acknowledging).rejects.toMatchObject({ argument: 'reject' });
});

test("a schedule whose onError is no function warns of that, and of the job's error", async () => {
  const { lib, stage, holdfast, warnings } = openUnused();
  const fail = () => Promise.reject(new Error('the printer is on fire'));
  const running = lib.schedule(holdfast, 'report', '@every 10s', fail, { onError: 'log' as never });
  expect(warnings).toEqual([]);
  await stage.advance(15_000);
  await stage.run(running.stop());
  expect(warnings[0]).toMatch(/^onError: expected a function/);
  expect(warnings[1]).toContain('the printer is on fire');
});
