import { expect } from 'vitest';
import type { SentinelMessage } from '../../../../functions/sentinel/queue.ts';
import { feature, MINUTE_MS, type Scene, TABLE } from '../feature.ts';

/** Lets a new environment of the sentinel serve a message, and returns those that it has sent. */
async function serve({ library, start }: Scene, message: SentinelMessage) {
  const sent: SentinelMessage[] = [];
  const send = async (next: SentinelMessage) => void sent.push(next);
  const runtime = library.runtimeOf(start('sentinel').holdfast);
  const parts = library.partsOf(runtime, { table: TABLE, intervalMs: 10_000, send });
  return { outcome: await library.serve(message, 1, parts), sent };
}

/** Serves a chain's messages, one each minute, and expects it to end. */
async function followChain(reader: Scene, first: SentinelMessage): Promise<void> {
  let message: SentinelMessage | undefined = first;
  const outcomes: string[] = [];
  while (message !== undefined && outcomes.length < 5) {
    const { outcome, sent }: Awaited<ReturnType<typeof serve>> = await serve(reader, message);
    outcomes.push(outcome);
    [message] = sent;
    await reader.sleep(MINUTE_MS);
  }
  expect(outcomes.join()).toMatch(/^(passed-on,)*ended$/);
}

export const SENTINEL = {
  "the sentinel's chain, with its message in the queue": feature({
    async write(writer) {
      await writer.library.group(writer.start('watched').holdfast, 'watched').join({ id: 'a' });
      const { sent } = await serve(writer, {
        kind: 'start',
        namespace: 'default',
        group: 'watched',
      });
      return sent[0] as SentinelMessage;
    },
    // The chain ends once it has removed the killed member.
    open: followChain,
  }),

  "the sentinel's chain for a rollout": feature({
    async write(writer) {
      const document = writer.library.config(writer.start('staging').holdfast, 'staged');
      await document.publish('old');
      await document.publish('new', {
        rollout: { steps: [{ percent: 50, forMs: 3 * MINUTE_MS }] },
      });
      const { sent } = await serve(writer, {
        kind: 'start',
        namespace: 'default',
        document: 'staged',
      });
      return sent[0] as SentinelMessage;
    },
    async open(reader, first) {
      // The chain ends once the rollout has reached 100%.
      await followChain(reader, first);
      const document = reader.library.config(reader.holdfast, 'staged');
      expect(await document.get()).toMatchObject({ value: 'new' });
      expect(await document.history()).toHaveLength(2);
    },
  }),
};
