import { afterEach, expect, test, vi } from 'vitest';
import { fanOut } from '../../../../../../functions/fanout/fan-out.ts';
import { notesOf } from '../../../../../../functions/fanout/notes.ts';
import { textForQueue } from '../../../../../../functions/queue-text.ts';
import { systemClock } from '../../../../../../lib/core/util/clock.ts';
import { VirtualClock } from '../../../../../../lib/testing/index.ts';
import { resend } from '../../../../../../tools/cli/commands/events/resend.ts';
import { openServices } from '../../../../../../tools/cli/commands/events/services.ts';
import { runWords, splitWords } from '../../../../../support/system/command-line.ts';
import { publish, recordsOf } from '../../../../functions/fanout/records.ts';
import { FailureQueue } from './failure-queue.ts';

const MADE_MS = 1_700_000_000_000;
const namesOf = (count: number) => Array.from({ length: count }, (_, n) => `c${n}`).sort();

/** Fills a queue with what a fan-out leaves when its bus refuses each event. */
async function queueAfter(count: number, { lateHours = 1, others = [] as string[] } = {}) {
  const records = recordsOf(...namesOf(count).map((name) => publish(name, 1)));
  const [clock, nowMs] = [new VirtualClock(), MADE_MS + lateHours * 3_600_000];
  const putEvents = () => Promise.reject(new Error('away'));
  const options = { eventBus: 'bus', memberMetadata: false, nowMs, clock };
  const notes = notesOf(await clock.run(fanOut(records, { putEvents }, options)), MADE_MS);
  const bodies = notes.map((note) => textForQueue({ at: '2023-11-15T21:43:20.000Z', ...note }));
  const queue = await FailureQueue.start([...bodies, ...others]);
  const settings = { ENDPOINT_URL: queue.endpoint, REGION: 'local', PROFILE: '' };
  const keys = { ACCESS_KEY_ID: 'test', SECRET_ACCESS_KEY: 'test' };
  for (const [name, value] of Object.entries({ ...settings, ...keys }))
    vi.stubEnv(`AWS_${name}`, value);
  return queue;
}
afterEach(() => void vi.unstubAllEnvs());

const run = ({ url }: FailureQueue, ...options: string[]) =>
  runWords(['events', 'resend', url, ...options]);

/** Runs the last command that an output advises. */
function follow(output: string) {
  const [, words = ''] = [...output.matchAll(/holdfast (events resend .*)/g)].at(-1) ?? [];
  return runWords(splitWords(words));
}

async function resendUntil(queue: FailureQueue, signal: AbortSignal) {
  using services = await openServices(queue.url, { proxy: undefined, warn: () => {} });
  const options = { bus: undefined, deleteLost: false, clock: systemClock, onProgress: () => {} };
  return await resend(services, { ...options, signal });
}

/** Each request for messages seems to take 20 seconds, and gets none if `isEmpty` says so. */
async function resendSlowly(queue: FailureQueue, isEmpty: () => boolean) {
  using services = await openServices(queue.url, { proxy: undefined, warn: () => {} });
  const clock = new VirtualClock();
  const receive = async () => {
    await clock.advance(20_000);
    return isEmpty() ? [] : services.receive();
  };
  const options = { bus: undefined, deleteLost: false, clock, onProgress: () => {} };
  return await resend(
    { ...services, receive },
    { ...options, signal: new AbortController().signal },
  );
}

test('sends every dropped event once, with its time, and shows its progress', async () => {
  using queue = await queueAfter(245);
  expect(await run(queue)).toEqual({
    exitCode: 0,
    stdout: 'Sent 245 events again, and deleted 25 notes.\n',
    stderr: expect.stringMatching(/^So far: 100 events sent, from 10 of about 25 notes\./),
  });
  expect([queue.names, queue.messages]).toEqual([namesOf(245), []]);
  expect(queue.events[0]?.Time).toBe(MADE_MS / 1_000);
  expect(JSON.parse((await run(queue, '--json')).stdout)).toMatchObject({
    sent: 0,
    isComplete: true,
  });
});

test('repeats only the event that the bus has throttled', async () => {
  using queue = await queueAfter(10);
  const refusals = ['ThrottlingException'];
  queue.refuse = (name) => (name === 'c3' ? refusals.pop() : undefined);
  expect((await run(queue)).exitCode).toBe(0);
  expect(queue.names).toEqual(namesOf(10));
});

test('keeps a note until the bus has taken all its events, and goes on with the others', async () => {
  using queue = await queueAfter(125);
  queue.refuse = (name) => (name === 'c0' ? 'MalformedDetail' : undefined);
  const { exitCode, stdout } = await run(queue);
  expect([exitCode, queue.names.length]).toEqual([125, 124]);
  expect(stdout).toContain('refused events of 1 note: MalformedDetail');
  expect(queue.messages).toMatchObject([{ id: '0', isHidden: false }]);
});

test('stops while the bus denies everything, and its advice finishes the work', async () => {
  using queue = await queueAfter(300);
  queue.onRequest = (operation) =>
    operation === 'PutEvents' ? 'AccessDeniedException' : undefined;
  const { exitCode, stdout } = await run(queue);
  expect([exitCode, queue.messages.length]).toEqual([125, 30]);
  expect(stdout).toContain('refused events of 10 notes: AccessDeniedException');
  queue.onRequest = () => undefined;
  expect((await follow(stdout)).exitCode).toBe(0);
  expect(queue.names).toEqual(namesOf(300));
});

test('can be interrupted and repeated without a loss or a repetition', async () => {
  using queue = await queueAfter(300);
  const stopping = new AbortController();
  queue.onRequest = (operation) => void (operation === 'PutEvents' && stopping.abort());
  expect(await resendUntil(queue, stopping.signal)).toMatchObject({ sent: 100, isComplete: false });
  expect((await run(queue)).exitCode).toBe(0);
  expect(queue.names).toEqual(namesOf(300));
});

test('waits for the notes that a killed run has left hidden', async () => {
  using queue = await queueAfter(20);
  const hidden = Object.assign(queue.messages[0] ?? {}, { isHidden: true });
  let receives = 0;
  queue.onRequest = (operation) => {
    if (operation === 'ReceiveMessage' && ++receives === 5) hidden.isHidden = false;
    return undefined;
  };
  expect((await run(queue)).exitCode).toBe(0);
  expect(queue.names).toEqual(namesOf(20));
});

test('goes on after empty responses, also late in a long run', async () => {
  using queue = await queueAfter(300);
  const responses = ['empty', 'full', 'full', 'empty', 'empty'];
  expect(await resendSlowly(queue, () => responses.shift() === 'empty')).toMatchObject({
    sent: 300,
    isComplete: true,
  });
});

test('does not report success while the queue counts notes that it never hands out', async () => {
  using queue = await queueAfter(3);
  expect(await resendSlowly(queue, () => true)).toMatchObject({ sent: 0, isComplete: false });
});

test('ends when another run has taken the notes that it has counted', async () => {
  using queue = await queueAfter(3);
  queue.onRequest = (operation) => void (operation === 'ReceiveMessage' && queue.messages.pop());
  expect((await run(queue)).exitCode).toBe(0);
});

test('says which changes are lost for good, and deletes their notes only on request', async () => {
  const others = [JSON.stringify({ DDBStreamBatchInfo: { batchSize: 3 } })];
  using queue = await queueAfter(3, { lateHours: 23.5, others });
  const { exitCode, stdout } = await run(queue);
  expect([exitCode, queue.names.length, queue.messages.length]).toEqual([1, 3, 2]);
  expect(stdout).toMatch(
    /lost for good:\n.*a day behind.*\(1 note, 2023-11-15.*\n +Lambda gave up/,
  );
  expect([(await follow(stdout)).exitCode, queue.messages]).toEqual([0, []]);
});

test('never deletes a foreign message, and ends although those come again and again', async () => {
  using queue = await queueAfter(0, { others: ['an order', '{"events":[]}'] });
  queue.onRequest = () => {
    for (const message of queue.messages) message.isHidden = false;
    return undefined;
  };
  const { exitCode, stdout } = await run(queue, '--delete-lost');
  expect([exitCode, queue.messages.length]).toEqual([1, 2]);
  expect(stdout).toContain('Left 2 messages that no fan-out has written');
});

test('keeps the events of a bus that is gone, until it is given another', async () => {
  using queue = await queueAfter(12);
  queue.buses = ['shop'];
  expect(await run(queue)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--bus <name>'),
  });
  expect((await run(queue, '--bus', 'shop')).exitCode).toBe(0);
  expect(queue.names).toEqual(namesOf(12));
});

test('goes on with a warning if it may not check the bus', async () => {
  using queue = await queueAfter(12);
  queue.onRequest = (name) => (name === 'DescribeEventBus' ? 'AccessDeniedException' : undefined);
  const { exitCode, stderr } = await run(queue);
  expect([exitCode, stderr.match(/could not check that the bus/g)?.length]).toEqual([0, 1]);
});

test.each([
  ['QueueDoesNotExist', 2, 'there is no queue with this URL'],
  ['AccessDenied', 125, 'It is safe to repeat the command'],
])('explains the error %s of the queue', async (error, exitCode, advice) => {
  using queue = await queueAfter(1);
  queue.onRequest = () => error;
  expect(await run(queue)).toMatchObject({ exitCode, stderr: expect.stringContaining(advice) });
});
