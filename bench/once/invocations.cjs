/**
 * Invokes bundles of a function in turns, with `PORT` as that of a table. Prints the mean time of
 * each bundle's invocations in each round, as JSON.
 */
const { randomUUID } = require('node:crypto');
const { Agent } = require('node:https');
const { connect } = require('node:net');

const [given, ...bundles] = process.argv.slice(2);
const { rounds, warmUpRounds, callsInRound, duplicatesInRound, resultBytes } = JSON.parse(given);
const CONTEXT = { getRemainingTimeInMillis: () => 10_000 };

// The engines do not speak TLS.
Agent.prototype.createConnection = () =>
  connect(Number(process.env.PORT), '127.0.0.1').setNoDelay();

async function meanMsOf(bundle) {
  const { handler } = require(bundle);
  const events = Array.from({ length: callsInRound }, () => {
    return { key: `payment/${randomUUID()}`, bytes: resultBytes };
  });
  for (const event of events.slice(callsInRound - duplicatesInRound)) await handler(event, CONTEXT);
  // Each round begins after a new key.
  await handler({ key: `earlier/${randomUUID()}`, bytes: 1 }, CONTEXT);
  // The duplicates come last, but one new key follows them if the round has any.
  if (duplicatesInRound < callsInRound) events.push(events.shift());
  const beganMs = performance.now();
  for (const event of events) {
    const { text } = await handler(event, CONTEXT);
    if (text.length !== resultBytes) throw new Error(`${bundle} has returned another result`);
  }
  return (performance.now() - beganMs) / callsInRound;
}

async function main() {
  const times = bundles.map(() => []);
  for (let round = -warmUpRounds; round < rounds; round += 1) {
    const order = [...bundles.keys()];
    for (const index of round % 2 === 0 ? order : order.reverse()) {
      const meanMs = await meanMsOf(bundles[index]);
      if (round >= 0) times[index].push(meanMs);
    }
  }
  console.log(JSON.stringify(times));
}

void main();
