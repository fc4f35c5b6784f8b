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
    async open(reader, first) {
      let message: SentinelMessage | undefined = first;
      const outcomes: string[] = [];
      while (message !== undefined && outcomes.length < 5) {
        const { outcome, sent }: Awaited<ReturnType<typeof serve>> = await serve(reader, message);
        outcomes.push(outcome);
        [message] = sent;
        await reader.sleep(MINUTE_MS);
      }
      // The chain ends once it has removed the killed member.
      expect(outcomes.join()).toMatch(/^(passed-on,)*ended$/);
    },
  }),
};
