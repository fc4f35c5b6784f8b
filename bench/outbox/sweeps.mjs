/** Lets the relay sweep each of its outboxes once, and then sends with the SDK alone, as a peer. */
import { pathToFileURL } from 'node:url';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';

const [bundle = '', MessageBody, plainSends] = process.argv.slice(2);
const { handler } = await import(pathToFileURL(bundle).href);
/** As many as a sweep has under way. */
const SENDERS = 160;
/** @type {object[]} */
const used = [];

/**
 * @param {string} name
 * @param {(queueUrl: string) => Promise<unknown>} work
 */
async function measure(name, work) {
  const before = process.cpuUsage();
  await work(`${process.env.AWS_ENDPOINT_URL}/1/${name}`);
  const { user, system } = process.cpuUsage(before);
  const peakMb = process.resourceUsage().maxRSS / 1_024;
  used.push({ name, processorMs: (user + system) / 1_000, peakMb });
}

for (const label of `${process.env.HOLDFAST_OUTBOXES}`.split(',')) {
  const [namespace, name = ''] = label.split('/');
  const context = { getRemainingTimeInMillis: () => 60_000 };
  await measure(name, (queueUrl) => handler({ namespace, name, queueUrl }, context));
}

const sqs = new SQSClient({ requestHandler: { httpAgent: { maxSockets: SENDERS } } });
await measure('sdk', (QueueUrl) => {
  let left = Number(plainSends);
  const sendAll = async () => {
    for (; left > 0; left -= 1) await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody }));
  };
  return Promise.all(Array.from({ length: SENDERS }, sendAll));
});
console.log(JSON.stringify(used));
process.exit();
