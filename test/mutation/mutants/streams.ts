import type { Mutant } from '../mutant.ts';

/** Bugs in passing changes on, and in the local table. */
export const STREAM_MUTANTS = [
  {
    name: 'refused-events-forgotten',
    realBug: 'the request succeeded, so failed entries in it are overlooked',
    file: 'functions/fanout/send.ts',
    find: 'if (error === undefined) accepted.add(event);',
    replace: 'if (error === undefined || errors.includes(undefined)) accepted.add(event);',
  },
  {
    name: 'backlog-dropped-unsent',
    realBug: 'after an outage, one passing error drops the rest of a batch, which was never sent',
    file: 'functions/fanout/send.ts',
    find: 'if (old.length === 0) break;',
    replace: 'break;',
  },
  {
    name: 'old-image-guessed',
    realBug: 'a stream without old images makes every change of a member look like a join',
    file: 'functions/fanout/decode.ts',
    find: "if (needsOld && row.before === undefined) return 'incomplete';",
    replace: '',
  },
  {
    name: 'history-announced',
    realBug: 'a fan-out that is turned on later announces the last 24 hours as news',
    file: 'functions/fanout/fan-out.ts',
    find: 'lateIn(records, options.sinceMs ?? 0)',
    replace: 'lateIn(records, 0)',
  },
  {
    name: 'backlog-taken-for-history',
    realBug: 'changes are skipped by their age, so an outage of the function loses them',
    file: 'functions/fanout/fan-out.ts',
    find: 'lateIn(records, options.sinceMs ?? 0)',
    replace: 'lateIn(records, options.nowMs - EVENT_AGE_MAX_MS)',
  },
  {
    name: 'failed-entries-unseen',
    realBug:
      'an entry counts as accepted unless its response has an error, even if there is no response',
    file: 'functions/fanout/entries.ts',
    find: "return result?.EventId === undefined ? (result?.ErrorCode ?? 'NoAnswer') : undefined;",
    replace: 'return result?.ErrorCode;',
  },
  {
    name: 'first-change-told',
    realBug: 'repeated changes are merged, but the oldest is kept instead of the latest',
    file: 'functions/fanout/change.ts',
    find: 'latest.delete(topic);',
    replace: 'if (latest.has(topic)) continue;',
  },
  {
    name: 'garbage-deleted-unseen',
    realBug: 'an expired row is deleted although its owner has come back since it was read',
    file: 'functions/garbage/rows.ts',
    find: "condition: '#ttl = :ttl OR attribute_not_exists(pk)'",
    replace: "condition: '#ttl = :ttl OR #ttl <> :ttl'",
  },
  {
    name: 'garbage-lost-with-a-page',
    realBug: 'the cursor moves on although deletions on its page have failed',
    file: 'functions/garbage/sweep.ts',
    find: 'if (isDone) position = page.next;',
    replace: 'position = page.next;',
  },
  {
    name: 'join-told-as-change',
    realBug:
      'a join and a change in one batch are merged into a change, and the join is not reported',
    file: 'functions/fanout/change.ts',
    find: 'begins(earlier, change) ? { ...change, ...beginningOf(earlier) } : change);',
    replace: 'change);',
  },
  {
    name: 'checkpoint-beyond-handled',
    realBug: 'the checkpoint moves before the function has succeeded, and records are lost',
    file: 'lib/local/stream-bridge/settled.ts',
    find: 'if (next === undefined || this.#open.has(next)) break;',
    replace: 'if (next === undefined) break;',
  },
  {
    name: 'child-beside-parent',
    realBug: 'all shards are read at once, so children overtake their parents',
    file: 'lib/local/stream-bridge/lineage.ts',
    find: "return progress.get(parentId)?.kind === 'finished';",
    replace: 'return true;',
  },
  {
    name: 'failed-batch-last',
    realBug: 'a failed batch is retried after later changes of the same items',
    file: 'lib/local/stream-bridge/delivery.ts',
    find: 'waiting.unshift(...again);',
    replace: 'waiting.push(...again);',
  },
  {
    name: 'local-requests-at-once',
    realBug: 'a request changes an item between the read and the write of another one',
    file: 'lib/local/local-engine.ts',
    find: 'await this.#requests.run(() =>',
    replace: 'await (async (work: () => Promise<Message>) => work())(() =>',
  },
  {
    name: 'local-writes-one-by-one',
    realBug: 'a transaction is stored write by write, and the process dies in the middle',
    file: 'lib/local/local-engine.ts',
    find: 'await this.#dynalite.store.db.batch(writes);',
    // With a pause, so that a kill can hit it in the middle.
    replace:
      'for (const write of writes) { await this.#dynalite.store.db.batch([write]); ' +
      'await new Promise((goOn) => setTimeout(goOn, 1)); }',
  },
  {
    name: 'departure-repeats-a-number',
    realBug: 'a departure has the number of the last change, and is dropped as a duplicate',
    file: 'functions/fanout/decode.ts',
    find: 'after === undefined ? sequence + 1 : sequence,',
    replace: 'sequence,',
  },
  {
    name: 'leader-numbered-by-term',
    realBug: 'a resignation has the number of the election, and is dropped as a duplicate',
    file: 'functions/fanout/decode.ts',
    find: 'const sequence = rows.is.revision;',
    replace: 'const sequence = token;',
  },
  {
    name: 'released-although-awaited',
    realBug: 'a lock is reported as free while it passes to a waiter',
    file: 'functions/fanout/decode.ts',
    find: 'holders.length === 0 && queue.length === 0',
    replace: 'holders.length === 0',
  },
  {
    name: 'event-dated-by-delivery',
    realBug: 'an event from a backlog has the time at which it was sent',
    file: 'functions/fanout/entries.ts',
    find: 'new Date(detail.changedAt)',
    replace: 'new Date()',
  },
] as const satisfies readonly Mutant[];
