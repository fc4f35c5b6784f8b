import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { runChaos } from '../../integration/processes/chaos/rounds.ts';
import { currentCommit } from '../../support/git/commit.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';

/**
 * Long version of the process tests: `npm run proof:processes`, which takes about five minutes on
 * two idle cores. Writes the results to `contributing/proof/processes.json`. Fails unless every
 * history is correct and every late write was refused.
 */
const PATH = 'contributing/proof/processes.json';

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '300' },
    stops: { type: 'string', default: '150' },
    arenas: { type: 'string', default: '8' },
  },
});
const plan = {
  kills: wholeNumber('--kills', values.kills, 0),
  stops: wholeNumber('--stops', values.stops, 0),
  arenas: wholeNumber('--arenas', values.arenas),
};
if (plan.kills + plan.stops === 0) throw new RangeError('--kills or --stops must be at least 1.');
const beganMs = performance.now();
const { verdicts, ...figures } = await runChaos(plan);
const violations = verdicts.flatMap((verdict) => (verdict.ok ? [] : [verdict.explanation]));
const result = {
  date: new Date().toISOString().slice(0, 10),
  commit: currentCommit(),
  node: process.version,
  seconds: Math.round((performance.now() - beganMs) / 1_000),
  ...figures,
  violations,
};
console.log(result);
writeFileSync(PATH, `${JSON.stringify(result, null, 2)}\n`);
process.exit(violations.length === 0 && figures.lateWritesKeptOut === plan.stops ? 0 : 1);
