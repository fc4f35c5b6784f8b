/** A script that reads a document with `report`, and ends without `close()`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { config } from '../../../lib/config/index.ts';
import { Holdfast } from '../../../lib/index.ts';

const [, , endpoint = '', name = ''] = process.argv;
const credentials = { accessKeyId: 'local', secretAccessKey: 'local' };
const holdfast = new Holdfast({
  table: process.env.HOLDFAST_TABLE,
  clientConfig: { endpoint, region: 'local', credentials },
});
const document = config(holdfast, name, { fallback: 0, report: true });
await document.get();
while ((await document.readers()).length === 0) await sleep(20);
const doneMs = performance.now();
process.on('exit', () => console.log(performance.now() - doneMs));
