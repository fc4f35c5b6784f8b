/**
 * Loads the bundle of a function and invokes it once, with `PORT` as that of an engine. Prints the
 * processor time in milliseconds from the start of the load to the reading that the handler returns.
 */
const { Agent } = require('node:http');
const { connect } = require('node:net');
const { pathToFileURL } = require('node:url');

// Lambda's runtime client has loaded these before the function.
require('node:os');
require('node:worker_threads');

const [bundle, id] = process.argv.slice(2);

// The engines do not speak TLS. Not through `node:https`, whose loading is part of the measurement.
const { createSocket } = Agent.prototype;
Agent.prototype.createSocket = function (...parameters) {
  this.createConnection = () => {
    // As a real connection does, because it must not matter when a release pays for the first one.
    require('node:tls').createSecureContext();
    return connect(Number(process.env.PORT), '127.0.0.1');
  };
  return createSocket.apply(this, parameters);
};

async function measure() {
  const start = process.cpuUsage();
  const { handler } = bundle.endsWith('.mjs')
    ? await import(pathToFileURL(bundle))
    : require(bundle);
  const { user, system } = await handler({ id }, { getRemainingTimeInMillis: () => 10_000 });
  console.log((user + system - start.user - start.system) / 1_000);
}

void measure();
