/**
 * Invokes two bundles of a function in turns, with `PORT` as that of an engine. Prints the median
 * ratio of their processor times: the second bundle's over the first's.
 */
const { Agent } = require('node:https');
const { connect } = require('node:net');

const [rounds, ...bundles] = process.argv.slice(2);

// The engines do not speak TLS.
Agent.prototype.createConnection = () => connect(Number(process.env.PORT), '127.0.0.1');

async function processorUsOf(bundle) {
  const { handler } = require(bundle);
  const event = { id: `${bundles.indexOf(bundle)}` };
  const start = process.cpuUsage();
  for (let count = 0; count < 10; count += 1) {
    await handler(event, { getRemainingTimeInMillis: () => 10_000 });
  }
  const { user, system } = process.cpuUsage(start);
  return user + system;
}

async function main() {
  const ratios = [];
  while (ratios.length < Number(rounds)) {
    const firstUs = await processorUsOf(bundles[0]);
    ratios.push((await processorUsOf(bundles[1])) / firstUs);
  }
  console.log(ratios.sort((one, other) => one - other)[Math.floor(ratios.length / 2)]);
}

void main();
