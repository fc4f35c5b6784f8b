/**
 * Searches for schedules that break the protocol of holds:
 *
 *   npm run proof:holds -- --executions 5000             this many per scenario, and random ones
 *   npm run proof:holds -- --first-seed 9000             other random ones
 *   npm run proof:holds -- --world lag                   scenarios whose name contains this
 *   npm run proof:holds -- --seed 108                    one random scenario
 *   npm run proof:holds -- --planted take-again          with a bug in the library
 *
 * Shows the last requests of the first schedule that breaks a guarantee.
 */
import { parseArgs } from 'node:util';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { type Chooser, Replay } from '../explorer/choices.ts';
import { DrawnChooser, drawHoldWorld } from '../explorer/drawn-hold-world.ts';
import { ExecutionError, explore } from '../explorer/explore.ts';
import { HoldWorld } from '../explorer/hold-world.ts';
import { HOLD_WORLDS, type HoldWorldPlan } from '../explorer/hold-worlds.ts';

const { values } = parseArgs({
  options: {
    executions: { type: 'string', default: '1000' },
    'first-seed': { type: 'string', default: '1' },
    world: { type: 'string' },
    seed: { type: 'string' },
    planted: { type: 'string' },
  },
});
const REQUESTS_SHOWN = 40;
const limit = wholeNumber('--executions', values.executions);
const firstSeed = wholeNumber('--first-seed', values['first-seed']);
const worlds = Object.entries<HoldWorldPlan>(HOLD_WORLDS).filter(([name]) =>
  name.includes(values.world ?? ''),
);
if (worlds.length === 0) {
  throw new Error(`--world matches none of: ${Object.keys(HOLD_WORLDS).join('; ')}`);
}
const library = await loadLibrary(values.planted as MutantName | undefined);
let violations = 0;

function play({ options, jobs }: HoldWorldPlan, chooser: Chooser): Promise<void> {
  return new HoldWorld(chooser, options, library).play(jobs);
}

/** Reports a violation. Repeats the first one to show its requests. */
async function report(title: string, error: unknown, plan: HoldWorldPlan, again: Chooser) {
  violations += 1;
  console.log(`${title}: ${error instanceof Error ? error.message : error}`);
  if (violations > 1) return;
  const log: string[] = [];
  const trace = (words: string) => log.push(words.slice(0, 700));
  await play({ ...plan, options: { ...plan.options, trace } }, again).catch(() => undefined);
  console.log(log.slice(-REQUESTS_SHOWN).join('\n'));
}

async function exploreWorld(name: string, { options, jobs }: HoldWorldPlan): Promise<void> {
  const plan = { jobs, options: { faults: 1, ...options } };
  try {
    const { executions, complete } = await explore((chooser) => play(plan, chooser), { limit });
    console.log(`${name}: ${executions} executions${complete ? ', all' : ''}`);
  } catch (error) {
    if (!(error instanceof ExecutionError)) throw error;
    await report(name, error, plan, new Replay(error.choices));
  }
}

async function playDrawn(seed: number): Promise<void> {
  const plan = drawHoldWorld(seed);
  const again = new DrawnChooser(seed);
  await play(plan, new DrawnChooser(seed)).catch((error: unknown) => {
    return report(`seed ${seed}`, error, plan, again);
  });
}

if (values.seed !== undefined) {
  await playDrawn(wholeNumber('--seed', values.seed, 0));
} else {
  for (const [name, plan] of worlds) await exploreWorld(name, plan);
  const drawn = values.world === undefined ? limit : 0;
  for (let seed = firstSeed; seed < firstSeed + drawn; seed += 1) await playDrawn(seed);
  console.log(`${drawn} drawn worlds`);
}
console.log(`${violations} violations`);
process.exitCode = violations === 0 ? 0 : 1;
