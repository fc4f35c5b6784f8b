// Preloaded into a function: every TLS connection goes to the test's server, under its own name.
const tls = require('node:tls');

const { connect } = tls;
const port = Number(process.env.LOOPBACK_TLS_PORT);
const address = '127.0.0.1';
const lookup = (_name, { all }, found) =>
  process.nextTick(found, null, all ? [{ address, family: 4 }] : address, 4);

tls.connect = (options, ...rest) => connect({ ...options, port, lookup }, ...rest);
