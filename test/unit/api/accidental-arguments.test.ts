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
    const warnings = [expect.stringMatching(/^drain.. ignores the time .*, and leaves at once/)];
    expect(await drain(forMs)).toEqual({ seconds: 0, warnings });
  });

  test.each([
    [3_000, 3, new AbortController()],
    [Infinity, 0, 'SIGTERM'],
  ])('warns of a wrong signal, and leaves a wait of %d ms', async (forMs, seconds, signal) => {
    const warnings = [expect.stringMatching(/^drain.. ignores the option 'signal': .*AbortSignal/)];
    expect(await drain(forMs, { signal })).toEqual({ seconds, warnings });
  });

  test('warns of an unknown option, and still heeds its signal', async () => {
    const options = { signal: AbortSignal.abort(), reason: 'deploy' };
    const warnings = [expect.stringMatching(/^drain.. ignores the option 'reason'/)];
    expect(await drain(9_000, options)).toEqual({ seconds: 0, warnings });
  });

  test.each(['3000', { valueOf: () => 3_000 }])('waits for %o without a warning', async (forMs) => {
    expect(await drain(forMs)).toEqual({ seconds: 3, warnings: [] });
  });
});

test.each([{ reason: 'deploy' }, { timeoutMs: '5s' }, AbortSignal.abort()])(
  'releaseExport() warns of %o, and releases',
  async (options) => {
    const { lib, stage, holdfast, warnings } = openUnused();
    const lock = holdfast.lock('it');
    const exported = await stage.run(
      lib.exportHold(await stage.run(lock.acquire()), { leaseMs: 60_000 }),
    );
    await stage.run(lib.releaseExport(holdfast, exported, options as never));
    expect(await stage.run(lock.isHeld())).toBe(false);
    expect(warnings).toEqual([expect.stringMatching(/^releaseExport.. ignores/)]);
  },
);

describe('a generator function', () => {
  guarantee('does not use up a key of once', { without: 'once-takes-a-generator' }, async (lib) => {
    const { stage, holdfast } = open(lib);
    const options = { ignoreResult: true } as const;
    let runs = 0;
    await stage.run(lib.once(holdfast, 'key', rows, options).catch(() => {}));
    await stage.run(lib.once(holdfast, 'key', () => void runs++, options));
    return runs === 1;
  });

  test('is refused as a callback that the sweep has no call for', async () => {
    const { lib, stage, holdfast } = openUnused();
    expect(() => lib.onChanges({ 'config.changed': rows })).toThrow(/config.changed.*generator/);
    const context = { getRemainingTimeInMillis: () => 60_000 };
    const scheduled = lib.onSchedule(holdfast, rows.bind(null));
    const running = stage.run(scheduled({ schedule: 'report', time: 'noon' }, context));
    await expect(running).rejects.toThrow(/onSchedule.*generator/);
  });

  test('is valid as a result, or while it is still protected', async () => {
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

test.each(['true', 'false', 1, 0, ''])('a boolean option refuses %o', async (value) => {
  const { stage, holdfast } = openUnused();
  const lock = holdfast.lock('it');
  const using = stage.run(lock.using(() => {}, { reentrant: value as never }));
  await expect(using).rejects.toThrow('reentrant: expected true or false');
  const ending = stage.run(lock.end('nobody', { immediate: value as never }));
  await expect(ending).rejects.toThrow('immediate: expected true or false');
});

test.each([
  ['Europe/London', '@every 1h', false],
  ['UTC', '0 3 * * *', false],
  ['Europe/London', '0 3 * * *', true],
])(
  "an empty time zone on a machine in %s, with '%s', is refused: %s",
  async (zone, cron, isRefused) => {
    vi.stubEnv('TZ', zone);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { lib, stage, holdfast } = openUnused();
    const start = () => lib.schedule(holdfast, 'it', cron, () => {}, { timeZone: '' });
    if (isRefused) expect(start).toThrow(/^timeZone: /);
    else await expect(stage.run(start().stop())).resolves.toBeUndefined();
  },
);

test('a value that can match nothing is refused', async () => {
  const { lib, stage, holdfast } = openUnused();
  expect(() => lib.group(holdfast, 'web').balancer({ zone: 1 as never })).toThrow(/^zone: /);
  const listing = lib.endings(holdfast, 'it', { kind: 'slots', part: 3 as never });
  await expect(stage.run(listing)).rejects.toThrow(/^part: /);
  expect(() => eventPattern({ names: 'limits' as never })).toThrow(/^names: /);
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

test('a schedule refuses an onError that is no function', () => {
  const { lib, holdfast } = openUnused();
  const options = { onError: 'log' as never };
  expect(() => lib.schedule(holdfast, 'it', '@every 10s', () => {}, options)).toThrow(/^onError: /);
});
