/** A request that has ended keeps nothing in memory, whatever it has called. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import type { Timer } from '../../lib/core/util/clock.ts';
import { systemClock } from '../../lib/core/util/clock.ts';
import { guarantee } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import type { MutantName } from '../mutation/mutants.ts';
import { checkEndedRequests, type EndedRequests } from '../simulation/checkers/footprint.ts';
import { demand } from '../simulation/checkers/verdict.ts';
import { collectUntilStable } from '../support/garbage.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { ENDING_SUBJECTS } from './ending-subjects.ts';
import { Server, type Situation, STYLES, type Style } from './served-requests.ts';
import { direct, type Subject } from './subject.ts';

const REQUESTS = 5;
/** These follow a group, which Lambda mode refuses. */
const FOLLOWS = /^Group\.(follow|watch|atLeast)$|^partitions$/;
/** If the table refuses these, they leave their hold to the program. */
const LEAVES_A_HOLD = /^(exportHold|ReadHold\.tryUpgrade)$/;
/** A quota keeps its share for some seconds after its last call, in case another follows. */
const IDLE_MS: Readonly<Record<string, number>> = { 'Quota.use': 60_000 };

function situationsOf(name: string, { takes, occupy, supply }: Subject): Situation[] {
  if (!takes?.includes('timeoutMs') || LEAVES_A_HOLD.test(name)) return ['free'];
  return (occupy ?? supply) === undefined ? ['free', 'denied'] : ['free', 'denied', 'busy'];
}

/** The result also keeps the server in memory. */
async function serve(lib: Library, name: string, style: Style, situation: Situation) {
  const server = new Server(lib, style);
  const subject = ENDING_SUBJECTS[name] as Subject;
  for (let count = 0; count < REQUESTS; count += 1) await server.serve(subject, situation);
  await server.idle(IDLE_MS[name] ?? 0);
  return { name: `${style}, ${situation}: ${name}`, stores: server.stores, server };
}

test.each(STYLES)('%s: no call keeps its request in memory', async (style) => {
  captureWarnings();
  const lib = await loadLibrary();
  const servers: EndedRequests[] = [];
  for (const [name, subject] of Object.entries(ENDING_SUBJECTS)) {
    if (style !== 'service' && (subject.needsService || FOLLOWS.test(name))) continue;
    // How a call fails doesn't depend on whether invocations overlap.
    const situations = style.startsWith('overlapping')
      ? (['free'] as const)
      : situationsOf(name, subject);
    for (const situation of situations) servers.push(await serve(lib, name, style, situation));
  }
  await collectUntilStable(servers.flatMap(({ stores }) => stores));
  demand(checkEndedRequests(servers), servers.length);
});

const CONTROLS: readonly (readonly [MutantName, call: string, Style, Situation])[] = [
  ['cache-keeps-invocations', 'Holdable.using', 'beginInvocation', 'free'],
  ['failure-keeps-its-frames', 'Config.get', 'service', 'denied'],
  ['ended-session-sleeps-on', 'Membership.leave', 'service', 'free'],
  ['left-member-watches-its-lease', 'Membership.leave', 'overlapping beginInvocation', 'free'],
  ['settled-work-is-kept', 'Holdable.using', 'service', 'free'],
  ['early-take-keeps-its-request', 'once', 'service', 'free'],
  ['version-kept-as-promise', 'Config.get', 'handler', 'free'],
];

for (const [without, name, style, situation] of CONTROLS) {
  guarantee(`${style}, ${situation}: ${name} keeps no request`, { without }, async (lib) => {
    const served = await serve(lib, name, style, situation);
    await collectUntilStable(served.stores);
    return checkEndedRequests([served]).ok;
  });
}

guarantee(
  'a quota that stays in use keeps no request for its window',
  { without: 'quota-window-keeps-requests' },
  async (lib) => {
    const server = new Server(lib, 'service');
    let quota: ReturnType<Library['quota']> | undefined;
    const use = direct(({ lib, holdfast, work }) => {
      quota ??= lib.quota(holdfast, 'it', { limit: 100, perMs: 3_600_000 });
      return quota.use(1, work);
    });
    for (let count = 0; count < 2 * REQUESTS; count += 1) await server.serve(use, 'free');
    await collectUntilStable(server.stores);
    return checkEndedRequests([{ name: 'Quota.use', stores: server.stores }]).ok;
  },
);

test('a timer of the system clock keeps no store once it has ended', async () => {
  const storage = new AsyncLocalStorage<object>();
  const stores: WeakRef<object>[] = [];
  const timers: Timer[] = [];
  const start = (callback: () => void) => {
    const store = {};
    stores.push(new WeakRef(store));
    const options = { keepsProcessAlive: true };
    timers.push(storage.run(store, () => systemClock.startTimer(1, callback, options)));
  };
  start(() => {});
  timers[0]?.cancel();
  await new Promise<void>(start);
  await collectUntilStable(stores);
  storage.disable();
  // This also keeps the timers in memory until now.
  expect(timers).toHaveLength(2);
  expect(stores.map((store) => store.deref())).toEqual([undefined, undefined]);
});
