import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../../mutation/load.ts';
import { LIMIT, WITH_CALLBACK } from '../../../support/features/callbacks.ts';
import { Call } from '../../../support/stage/call.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const library = await loadLibrary();
const { locks, readWriteLock, semaphore, slots } = library;

test.each(Object.entries(WITH_CALLBACK))(
  '%s refuses a wrong or misspelled limit before any request',
  async (name, call) => {
    const stage = new Stage(library);
    const { holdfast, sent } = stage.process('own');
    const run = (options: object) => stage.run(call(library, holdfast, () => {}, options));
    const refusal = { code: 'invalid-argument', argument: 'stuckAfterMs' };
    // Only a schedule has a limit by default, which `Infinity` turns off.
    const endless = name === 'schedule' ? [] : [Infinity];
    for (const stuckAfterMs of [0, -1, NaN, ...endless, 2 ** 31, '60000', null, false]) {
      await expect(run({ stuckAfterMs })).rejects.toMatchObject(refusal);
    }
    await expect(run({ stuckAfter: 1_000 })).rejects.toThrow("did you mean 'stuckAfterMs'?");
    expect(sent).toEqual([]);
  },
);

type Instance = InstanceType<typeof library.Holdfast>;
type Refusing = [name: string, instead: string, (holdfast: Instance, options: object) => unknown];

const RESOURCES = Object.entries({
  lock: (holdfast: Instance) => holdfast.lock('it'),
  locks: (holdfast: Instance) => locks(holdfast, ['a', 'b']),
  read: (holdfast: Instance) => readWriteLock(holdfast, 'it').read,
  semaphore: (holdfast: Instance) => semaphore(holdfast, 'it', { permits: 2 }),
  shards: (holdfast: Instance) => semaphore(holdfast, 'it', { permits: 2, shards: 2 }),
});
const NO_JOBS = { getCronJobs: () => new Map() };

describe.each<Refusing>([
  ...RESOURCES.flatMap(([name, open]): Refusing[] => [
    [`${name}.acquire`, 'using()', (holdfast, options) => open(holdfast).acquire(options)],
    [`${name}.tryAcquire`, 'using()', (holdfast, options) => open(holdfast).tryAcquire(options)],
  ]),
  [
    'slots.acquire',
    'keep()',
    (holdfast, options) => slots(holdfast, 'it', { size: 1 }).acquire(options),
  ],
  ['campaign', 'lead()', (holdfast, options) => holdfast.election('it').campaign('me', options)],
  [
    'distributeCronJobs',
    'schedule()',
    (holdfast, options) => library.distributeCronJobs(holdfast, NO_JOBS, options),
  ],
])('%s', (_, instead, call) => {
  const play = async (options: object) => {
    const stage = new Stage(library);
    const { holdfast, sent } = stage.process('own');
    const calling = new Call((async () => call(holdfast, options))());
    await stage.until(() => calling.isOver);
    return { error: calling.error, sent };
  };

  test(`refuses a limit, and names ${instead}`, async () => {
    const warnings = captureWarnings();
    const error = { code: 'invalid-argument', message: expect.stringContaining(instead) };
    expect(await play(LIMIT)).toMatchObject({ error, sent: [] });
    expect(warnings).toEqual([]);
  });

  test('accepts a limit of undefined', async () => {
    const warnings = captureWarnings();
    expect(await play({ stuckAfterMs: undefined })).toEqual(await play({}));
    expect(warnings).toEqual([]);
  });
});
