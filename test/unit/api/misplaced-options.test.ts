/** JavaScript programs that pass options to a call which has none. */
import { expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadUnusedLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Untyped = (...extra: unknown[]) => unknown;
/** Returns the call, with its own arguments bound. */
type Open = (holdfast: Holdfast, lib: Library) => Promise<unknown> | unknown;

function method<Target>(target: Target, name: keyof Target, ...own: unknown[]) {
  return (target[name] as Untyped).bind(target, ...own);
}

const hold = (holdfast: Holdfast) => holdfast.lock('it').acquire();
const both = (holdfast: Holdfast, lib: Library) => lib.locks(holdfast, ['a', 'b']).acquire();
const work = () => {};

/** Each call, with a word of its advice. */
const WITH_PARAMETERS: Record<string, readonly [advice: string, Open]> = {
  lock: ['acquire()', (holdfast) => method(holdfast, 'lock', 'it')],
  election: ['campaign()', (holdfast) => method(holdfast, 'election', 'it')],
  handler: ['new Holdfast()', (holdfast) => method(holdfast, 'handler', work)],
  locks: ['acquire()', (holdfast, lib) => method(lib, 'locks', holdfast, ['it'])],
  readWriteLock: ['acquire()', (holdfast, lib) => method(lib, 'readWriteLock', holdfast, 'it')],
  names: ['claim()', (holdfast, lib) => method(lib, 'names', holdfast, 'it')],
  onceControl: ['forget()', (holdfast, lib) => method(lib, 'onceControl', holdfast, 'it')],
  scheduleControl: ['each call', (holdfast, lib) => method(lib, 'scheduleControl', holdfast, 'it')],
  onSchedule: ['once()', (holdfast, lib) => method(lib, 'onSchedule', holdfast, work)],
  guard: ['marshalled', async (holdfast) => method(await hold(holdfast), 'guard')],
  'Balancer.using': [
    'pick()',
    async (holdfast, lib) => {
      const group = lib.group(holdfast, 'it');
      await group.join();
      await group.follow();
      return method(group.balancer(), 'using', work);
    },
  ],
};

const WITHOUT_PARAMETERS: Record<string, readonly [advice: string, Open]> = {
  close: ['closeTimeoutMs', (holdfast) => method(holdfast, 'close')],
  release: ['requestTimeoutMs', async (holdfast) => method(await hold(holdfast), 'release')],
  'LocksHold.release': [
    'requestTimeoutMs',
    async (...all) => method(await both(...all), 'release'),
  ],
  resign: [
    'requestTimeoutMs',
    async (holdfast) => method(await holdfast.election('it').campaign('a'), 'resign'),
  ],
  downgrade: [
    'requestTimeoutMs',
    async (holdfast, lib) =>
      method(await lib.readWriteLock(holdfast, 'it').write.acquire(), 'downgrade'),
  ],
  leave: [
    'drain()',
    async (holdfast, lib) => method(await lib.group(holdfast, 'it').join(), 'leave'),
  ],
  stop: [
    'close()',
    (holdfast, lib) => method(lib.schedule(holdfast, 'it', '0 * * * *', work), 'stop'),
  ],
};

const ALL = Object.entries({ ...WITH_PARAMETERS, ...WITHOUT_PARAMETERS });
const unused = await loadUnusedLibrary();

/** Makes the call once for each list of further arguments. */
async function warningsOf(open: Open, lists: readonly unknown[][], lib = unused) {
  const warnings = captureWarnings();
  for (const extra of lists) {
    const stage = new Stage(lib);
    const call = (await stage.run(
      Promise.resolve(open(stage.process('a').holdfast, lib)),
    )) as Untyped;
    await stage.run(Promise.resolve(call(...extra)));
  }
  return warnings;
}

const isCleanup = ([name]: readonly [string, unknown]) =>
  name in WITHOUT_PARAMETERS && name !== 'downgrade';

test.each(ALL.filter((each) => !isCleanup(each)))(
  '%s refuses an option, and says where it goes',
  async (_, [advice, open]) => {
    await expect(warningsOf(open, [[{ timeoutMs: 60_000 }]])).rejects.toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining(advice),
    });
  },
);

test.each(ALL.filter(isCleanup))(
  '%s cleans up, and says where an option goes',
  async (name, [advice, open]) => {
    // A warning is emitted once for each text, and two calls have the name `release`.
    const option = name.includes('.') ? 'leaseMs' : 'timeoutMs';
    const warnings = await warningsOf(open, [[{ [option]: 60_000 }]]);
    expect(warnings).toEqual([expect.stringContaining(advice)]);
    expect(warnings[0]).toContain(`${name.split('.').at(-1)}() ignores the option '${option}'`);
  },
);

test.each(ALL)('%s is quiet about what map and forEach pass', async (_, [, open]) => {
  expect(await warningsOf(open, [[0, ['it']], [{}], [{ signal: undefined }]])).toEqual([]);
});

class HookContext {
  readonly signal = new AbortController().signal;
}

/** What listeners, hooks, and the callbacks of promises get. */
const EVENTS = [
  ['SIGTERM', 15],
  [new Error('crash')],
  [new Event('abort')],
  [new HookContext()],
  [{ signal: 'SIGTERM' }],
  [{ outcome: 'released' }],
  [{ statusCode: 200, timeoutMs: 5 }],
  [null],
];

test.each(Object.entries(WITHOUT_PARAMETERS))(
  '%s can be a listener or a hook',
  async (_, [, open]) => {
    expect(await warningsOf(open, EVENTS)).toEqual([]);
    // Mocha and Jest would wait for a `done` callback.
    const stage = new Stage(unused);
    const call = await stage.run(Promise.resolve(open(stage.process('a').holdfast, unused)));
    expect(call).toHaveLength(0);
  },
);

guarantee(
  'a result that reaches close() is no option',
  { without: 'results-taken-for-options' },
  async (lib) => (await warningsOf((it) => method(it, 'close'), EVENTS, lib)).length === 0,
);
