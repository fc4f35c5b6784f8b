/**
 * Calls of `once` that meet a seal, or read their rows at different moments. The sweep's instance has
 * seen a new key, so they take early unless a duplicate has come between.
 */
import type { Engine } from '../../lib/core/table/engine.ts';
import type { Context, Subject } from '../contract/subject.ts';
import { type FirstRow, tearQueries } from '../support/stage/torn-queries.ts';
import { after } from './after.ts';

/** Too large for a seal. */
const LARGE = 'x'.repeat(10_000);

const call = (c: Context) => c.lib.once(c.holdfast, 'it', c.work);
const record = ({ lib, other }: Context, result: unknown, keepMs?: number) =>
  lib.once(other.holdfast, 'it', () => result, { keepMs });

async function seeDuplicate({ lib, holdfast, other }: Context): Promise<void> {
  for (const each of [other.holdfast, holdfast]) await lib.once(each, 'duplicate', () => {});
}

async function expireSeal(context: Context): Promise<void> {
  await record(context, 'expired', 10_000);
  await context.sleep(15_000);
}

/** Another process has the key, and stores its result between the two reads of the call's query. */
function besideRival(first: FirstRow, result: unknown): Subject {
  return after(async (c) => {
    const { engine, clock } = c.lib.runtimeOf(c.holdfast).client;
    const { query } = engine as Engine;
    const tear = tearQueries(clock, () => first);
    Object.assign(engine, {
      query: (request: never, options: never) =>
        tear({ operation: 'query', request, options }, () => query(request, options)),
    });
    await new Promise<void>((begin) => {
      void c.lib.once(c.other.holdfast, 'it', () => {
        begin();
        return c.sleep(20).then(() => result);
      });
    });
  }, call);
}

export const ONCE_SUBJECTS: Readonly<Record<string, Subject>> = {
  'once: a seal': after((c) => record(c, 1), call),
  'once: a large result': after((c) => record(c, LARGE), call),
  'once: a new key, after a duplicate': after(seeDuplicate, call),
  'once: an expired seal': after(expireSeal, call),
  'once: a rival seals during the query': besideRival('hold#once', 1),
  'once: a rival stores a large result during the query': besideRival('result', LARGE),
};
