/** The command with which the guide waits for a rollout. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { runCommand } from './terminal.ts';

const PAGE = readFileSync('docs/extras/rollouts.md', 'utf8');
const [ADVISED = ''] = /holdfast config status pool --wait --timeout \w+/.exec(PAGE) ?? [];

test.each([
  ['succeeds with the advised timeout', ADVISED, 0],
  ['gives up without a timeout', ADVISED.replace(/ --timeout.*/, ''), 3],
])('a wait for a rollout of 20 minutes %s', async (_, command, expected) => {
  const table = new VirtualTable();
  const options = { fallback: { size: 10 }, report: true };
  await table.clock.run(config(table.process('server').holdfast, 'pool', options).ready());
  const pool = config(table.process('deployment').holdfast, 'pool');
  const steps = [{ percent: 1, forMs: 1_200_000 }];
  await table.clock.run(pool.publish({ size: 20 }, { rollout: { steps } }));

  const { exitCode, text } = await table.clock.run(runCommand(table, command, {}));
  expect(exitCode, text).toBe(expected);
});
