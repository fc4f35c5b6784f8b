/** Stands in for Lambda's runtime client: loads a bundle, and invokes it with the parent's event. */
const { handler } = require(process.argv[2]);

process.once('message', async ({ event, timeoutMs }) => {
  const [startMs, start] = [performance.now(), process.cpuUsage()];
  const elapsedMs = () => performance.now() - startMs;
  const result = await handler(event, { getRemainingTimeInMillis: () => timeoutMs - elapsedMs() });
  const { user, system } = process.cpuUsage(start);
  process.send({ ...result, wallMs: elapsedMs(), processorMs: (user + system) / 1_000 });
});
process.send('initialized');
