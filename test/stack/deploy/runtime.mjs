/** Stands in for Lambda's runtime: loads a bundle, and calls it with the parent's messages. */
import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

const [file, name] = process.env._HANDLER.split('.');
const loading = import(pathToFileURL([`${file}.mjs`, `${file}.js`].find(existsSync)).href);

process.on('disconnect', () => process.exit());
process.on('message', async ({ event, timeoutMs }) => {
  try {
    const handler = (await loading)[name];
    const endMs = Date.now() + timeoutMs;
    const context = { getRemainingTimeInMillis: () => endMs - Date.now() };
    process.send({ result: await handler(event, context) });
  } catch (error) {
    process.send({ error: error.stack });
  }
});
