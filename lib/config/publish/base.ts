import { isHoldfastError } from '../../core/util/errors.ts';
import type { Chain, Sender } from '../chain.ts';
import type { Head, Version, VersionRef } from '../rows.ts';
import { recordEdits } from './edits.ts';

/** The version whose document a publication changes or replaces. */
export interface Base extends Version {
  /** Number of a later version whose abort counts among the edits. */
  readonly abortedVersion?: number | undefined;
}

/** A version whose row is lost or damaged must not keep an operator from publishing a new one. */
export function readBase(
  chain: Chain,
  base: VersionRef,
  sender?: Sender,
): Promise<Version | undefined> {
  return chain.version(base, sender).catch((error: unknown) => {
    if (!isHoldfastError(error, 'row-invalid')) throw error;
    return undefined;
  });
}

/** A schema or an alarm says nothing about the values, and a pipeline may simply try again. */
export function isAbortedByHand({ rollout, outcome }: Head): boolean {
  return rollout?.state === 'aborted' && outcome?.cause === 'request';
}

/**
 * Counts a person's abort as an edit, as a rollback is one. An abort writes no version, so the next
 * publisher works that edit out.
 *
 * @param base the version in force under `head`
 */
export async function withAbort(
  chain: Chain,
  { base, head }: { readonly base: Version; readonly head: Head },
  sender?: Sender,
): Promise<Base> {
  if (base.document === undefined || !isAbortedByHand(head)) return base;
  const document = (await readBase(chain, head, sender))?.document;
  if (document === undefined) return base;
  return { ...base, ...recordEdits({ ...base, document }, base), abortedVersion: head.version };
}
