import type { PlainValue } from '../../table/codec.ts';
import type { Holder, Row } from './rows.ts';

/** Attributes to set, or to remove if `undefined`. */
export type TraceChanges = Readonly<Record<string, PlainValue | undefined>>;

/**
 * Declares that the row of a kind of hold keeps traces of its holders. The write that removes an
 * entry also leaves its trace, so the row has one of the two at every moment. The kind decides what
 * a trace is. A holder leaves its own through `Grant.releaseStatement`.
 */
export interface Traces {
  /** Time for which the row outlasts a holder that dies, if that is more than the usual week. */
  readonly keepMs: number;
  /** True if a trace has closed the row, which then has no units until its kind opens it again. */
  isClosed(row: Row): boolean;
  /** Returns the traces for a write that replaces `row`, and evicts or ends the holders `gone`. */
  leave(row: Row, gone: readonly Holder[], now: number): TraceChanges;
}
