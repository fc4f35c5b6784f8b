import { sleep, systemClock } from '../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../lib/core/util/errors.ts';
import { escaped } from '../../admin/format/text.ts';
import type { CommandResult } from './result.ts';
import type { Terminal } from './terminal.ts';

/** Watching a table of 30 MB costs 70 cents per hour. */
const PAUSE_MS = 5_000;

/**
 * Repeats a command until a signal ends the process or its output is closed. On a terminal, each
 * result replaces the last one. In a pipe or as JSON, only results that differ are printed.
 */
export async function watch(
  terminal: Terminal,
  poll: () => Promise<CommandResult>,
  { isJson }: { readonly isJson: boolean },
): Promise<number> {
  const isScreen = terminal.stdout.isTTY === true && !isJson;
  let printed = '';
  while (!terminal.outputClosed.aborted) {
    const { data, text } = await poll().catch(outage);
    const facts = JSON.stringify(data, withoutBeats);
    if (isScreen) terminal.clear();
    if (isScreen || facts !== printed) {
      terminal.print(isJson ? terminal.protectJson(escaped(JSON.stringify(data))) : text);
    }
    printed = facts;
    await sleep(systemClock, PAUSE_MS, terminal.outputClosed);
  }
  return 0;
}

/** Shows an outage as a result, so that watching goes on after it. */
function outage(error: unknown): CommandResult {
  if (!isHoldfastError(error, 'store-unavailable')) throw error;
  return { data: { error: error.message }, text: escaped(error.message) };
}

/** Heartbeats move these times, so only their expiry counts as a change. */
function withoutBeats(name: string, value: unknown): unknown {
  if (name === 'asOf') return undefined;
  const isEnd = name === 'endsAt' || name === 'until';
  return isEnd ? Number(value) > systemClock.wallMs() : value;
}
