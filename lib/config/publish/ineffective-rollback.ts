/**
 * After one document was published twice, the version before the newest has the same content, so a
 * rollback changes nothing. This file finds the version that the operator probably wants.
 */

import { deriveAbort } from '../../core/util/abort.ts';
import type { Timer } from '../../core/util/clock.ts';
import type { WaitOptions } from '../../core/util/option-checks.ts';
import { type StandardSchema, validate } from '../../core/util/standard-schema.ts';
import type { Chain, Sender } from '../chain.ts';
import { predecessorOf } from '../rollout/rollout.ts';
import type { Head, Version, VersionRef } from '../rows.ts';

/** Versions that one query reads. The first query is small, because a version can have 300 KB. */
const BATCH = { first: 4, most: 64 };
/** The search only improves a warning, so a long history must not hold up the caller. */
const SEARCH_MS = 2_000;
/** Share of an invocation's remaining time for the search. The handler may need the rest. */
const INVOCATION_SHARE = 0.1;

/** A rollback whose target has the content of the version that it replaces. */
export interface IneffectiveRollback {
  /** The head before the rollback. */
  readonly head: Head;
  readonly replaced: Version;
  readonly to: number;
}

interface SearchOptions extends WaitOptions {
  /** Versions that this schema refuses are not suggested, because a rollback to them would fail. */
  readonly schema?: StandardSchema | undefined;
}

/**
 * True if both versions have the same text, or both are deletions. The order of fields counts,
 * because readers see it, as in a list of routes of which the first match wins.
 */
export function hasSameContent(one: Version, other: Version): boolean {
  return one.document === other.document;
}

/**
 * Says that a rollback changes nothing, and names the last version that differs. Never rejects,
 * because the rollback may be published already, and must not seem to have failed.
 */
export async function describeIneffectiveRollback(
  chain: Chain,
  rollback: IneffectiveRollback,
  options: SearchOptions = {},
): Promise<string> {
  const advice = await findLastDifferent(chain, rollback, options).then(
    adviceFor,
    () => 'Look in the history for the last version that differs',
  );
  const reason = `version ${rollback.replaced.version} has the same content`;
  return `Rolling back to version ${rollback.to} changes nothing, because ${reason}. ${advice}`;
}

function adviceFor(different: Version | undefined): string {
  if (different === undefined) return 'The history has no usable version that differs';
  const found = `The last version that differs is ${different.version}`;
  return different.document === undefined ? `${found}, which deleted the document` : found;
}

/** @throws the errors of a read, also if the time is up before the history has ended */
async function findLastDifferent(
  chain: Chain,
  rollback: IneffectiveRollback,
  { schema, signal, timeoutMs = SEARCH_MS }: SearchOptions,
): Promise<Version | undefined> {
  const { clock } = chain.runtime.client;
  // Limit the search with a signal. A `timeoutMs` would not end a series of queries, because each
  // response extends it.
  const stop = deriveAbort(signal);
  let timer: Timer | undefined;
  try {
    return await chain.call('read', { signal: stop.signal }, async (call) => {
      const limitMs = Math.min(timeoutMs, SEARCH_MS, INVOCATION_SHARE * call.timeoutMs);
      timer = clock.startTimer(limitMs, () => stop.abort('time is up'));
      for await (const version of predecessors(chain, rollback, call)) {
        call.signal.throwIfAborted();
        if (hasSameContent(version, rollback.replaced)) continue;
        if (version.document === undefined) return version;
        const { issues } = await validate(schema, JSON.parse(version.document));
        if (issues === undefined) return version;
      }
      return undefined;
    });
  } finally {
    timer?.cancel();
    stop.dispose();
  }
}

/** Yields the versions that the fleet ran before the replaced version, newest first. */
async function* predecessors(
  chain: Chain,
  { head, replaced }: IneffectiveRollback,
  sender: Sender,
): AsyncGenerator<Version> {
  let wanted: VersionRef = predecessorOf(replaced, head);
  for (let size = BATCH.first; wanted.version > 0; size = Math.min(4 * size, BATCH.most)) {
    const from = Math.max(1, wanted.version - size + 1);
    const batch = new Map<string, Version>();
    for await (const version of chain.published(from, { ...head, ...wanted }, { sender })) {
      batch.set(version.id, version);
    }
    while (wanted.version >= from) {
      const version = batch.get(wanted.id);
      // Compaction has removed the rest of the history.
      if (version === undefined) return;
      yield version;
      wanted = predecessorOf(version, head);
    }
  }
}
