import type { Library } from '../../mutation/load.ts';
import { checkCommits } from './commits.ts';
import { checkEntries, checkProgress } from './leftovers.ts';
import { checkMembers } from './members.ts';
import { checkMemory } from './memory.ts';
import { deploy } from './platforms.ts';
import { GROUP, labelAt, type Program } from './program.ts';
import { checkPromisedTime } from './promised-time.ts';
import { storeAnswers } from './read-step.ts';
import { readStored } from './transact-step.ts';
import type { Check, Verdict } from './verdict.ts';
import { watchWarnings } from './warnings.ts';
import { World } from './world.ts';

/** Far longer than all the work and waits of any program together. */
const LIMIT_MS = 1_800_000;
/** More timers than this at one instant are a loop that never lets time pass. */
const SPIN_MAX = 2_000;
/** Time for cleanup in the background, which keeps no process alive. */
const CLEANUP_MS = 1_000;
/** Time for the last late copy of a request to arrive. */
const LATENESS_MS = 41_000;

/**
 * Runs a program in virtual time. The same program and library always give the same verdict.
 *
 * @param only the one check that counts. By default, all do
 */
export async function runProgram(
  library: Library,
  program: Program,
  only?: Check,
): Promise<Verdict> {
  const world = new World(library, program, only);
  const { verdict } = world;
  const { emitWarning } = process;
  const onRejection = (error: unknown, promise: Promise<unknown>) => {
    if (!world.ownPromises.has(promise)) verdict.fail('settling', `nothing handles ${error}`);
  };
  process.on('unhandledRejection', onRejection);
  try {
    watchWarnings(world);
    if (program.isCareful) await storeAnswers(world);
    for (const [at, actor] of program.actors.entries()) deploy(world, actor, labelAt(at));
    await play(world);
    if (verdict.violation === undefined) await checkAftermath(world);
    return verdict;
  } finally {
    await world.table.clock.settle();
    process.off('unhandledRejection', onRejection);
    process.emitWarning = emitWarning;
  }
}

async function play(world: World): Promise<void> {
  const { table, calls, verdict } = world;
  let spins = 0;
  while (world.isBusy && verdict.violation === undefined && verdict.nowMs < LIMIT_MS) {
    const beforeMs = verdict.nowMs;
    if (!(await table.clock.step())) break;
    // Only a member ends its session early, so other programs are spared the cost.
    if (world.members.length > 0) checkPromisedTime(world);
    spins = verdict.nowMs === beforeMs ? spins + 1 : 0;
    if (spins > SPIN_MAX) verdict.fail('settling', 'something retries without a pause');
  }
  calls.checkSettled();
  if (world.isBusy) verdict.fail('settling', 'the program has not ended');
}

async function checkAftermath(world: World): Promise<void> {
  const { library, auditor, table, hosts, commits, members, verdict } = world;
  for (const { network } of hosts) network.setRates({});
  const hasLateRequests = hosts.some(({ network }) => Object.values(network.counts).some(Boolean));
  await table.clock.advance(hasLateRequests ? LATENESS_MS : CLEANUP_MS);
  await checkEntries(world);
  if (commits.length > 0) checkCommits(verdict, commits, await table.clock.run(readStored(world)));
  await checkProgress(world);
  if (members.length > 0) {
    await checkMembers(verdict, members, library.group(auditor, GROUP), table.clock);
  }
  world.tenures.forget();
  world.calls.forget();
  await checkMemory(verdict, world.pollers);
}
