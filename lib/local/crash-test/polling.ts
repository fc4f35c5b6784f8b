import type { Request, Respond } from './environment/endpoint.ts';
import type { Summary } from './summary.ts';

/** A handler that only checks an item once more repeats a request less often than this. */
const TIMES_OF_A_POLL = 3;

/**
 * Wraps `respond`, and calls `onPoll` when an invocation seems to wait for another one: it keeps
 * sending the same read, or the same refused write, and changes nothing in between.
 */
export function detectPolling(
  respond: Respond,
  summarize: (request: Request) => Summary,
  onPoll: () => void,
): Respond {
  const counts = new Map<string, number>();
  const count = (key: string): void => {
    const times = (counts.get(key) ?? 0) + 1;
    counts.set(key, times);
    if (times >= TIMES_OF_A_POLL) onPoll();
  };
  return async (request) => {
    const { text, isWrite, isInternal } = summarize(request);
    try {
      const output = await respond(request);
      if (!isWrite) count(JSON.stringify(request.input));
      else if (!isInternal) counts.clear();
      return output;
    } catch (error) {
      // Compare the summary, because each attempt to take a lock has another timestamp.
      count(text);
      throw error;
    }
  };
}
