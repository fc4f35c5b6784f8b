/** The checks of an outbox in virtual time. Each test plays the relay's part, well or badly. */
import { expect, test } from 'vitest';
import { CheckedTable } from './checked-table.ts';
import { deploymentOf, findingOf } from './deployments.ts';

/** @param wayMs gets the time since the deployment, and returns how long a message takes then */
async function run(title: string, wayMs: (ageMs: number) => number): Promise<string> {
  const table = new CheckedTable();
  const deployment = deploymentOf({ clock: table.clock });
  const arrivals = new Map<string, number>();
  deployment.open = (options) => table.open(options);
  deployment.hasReceived = async (_, id) => {
    const { ageMs } = deployment;
    return ageMs >= arrivals.getOrInsert(id, ageMs + wayMs(ageMs));
  };
  const { kind, detail } = await table.clock.run(findingOf(title, deployment));
  return `${kind}: ${detail}`;
}

test.each<[string, (ageMs: number) => number, RegExp]>([
  ['the stream brings it', () => 800, /^holds/],
  ['the stream starts after three minutes', (ageMs) => (ageMs < 180_000 ? 40_000 : 800), /^holds/],
  ['only sweeps send it', () => 13_000, /^broken: .* in vain for a message that the stream/],
  ['it never arrives', () => Infinity, /^broken: .* in vain for a message$/],
])('Message at once, if %s', async (_, wayMs, expected) => {
  expect(await run('Message at once', wayMs)).toMatch(expected);
});

test.each([
  [150_000, /^holds/],
  [60_000, /^broken: .* too early/],
  [280_000, /^broken: .* 190\.\d s after its time/],
  [Infinity, /^broken: .* in vain for a message/],
])('Message later, if it arrives after %d ms: %s', async (wayMs, expected) => {
  expect(await run('Message later', () => wayMs)).toMatch(expected);
});
