/**
 * Start and end of an operation in a history. All operations of a history share a clock, in any
 * unit. If only the order matters, use {@link eventCounter}, which is more exact than a clock.
 *
 * An operation precedes another one if it returned *strictly* before the other was called. Equal
 * times count as concurrent, so that a check may miss an anomaly, but never reports a false one.
 */
export interface Interval {
  readonly calledAt: number;
  /** `Infinity` without a response: the operation can take effect at any later time, or never. */
  readonly returnedAt: number;
}

export type Operation<Input, Output> = CompletedOperation<Input, Output> | UnknownOperation<Input>;

/** A completed operation. Leave out operations that certainly had no effect. */
export interface CompletedOperation<Input, Output> extends Interval {
  readonly kind: 'completed';
  readonly process: string;
  readonly input: Input;
  readonly output: Output;
}

/** An operation without a response. Takes effect at any time after its call, or never. */
export interface UnknownOperation<Input> extends Interval {
  readonly kind: 'unknown';
  readonly process: string;
  readonly input: Input;
}

export type History<Input, Output> = readonly Operation<Input, Output>[];

export function completed<Input, Output>(
  process: string,
  calledAt: number,
  returnedAt: number,
  input: Input,
  output: Output,
): CompletedOperation<Input, Output> {
  if (!(calledAt <= returnedAt)) throw new RangeError(`${calledAt} is after ${returnedAt}`);
  return { kind: 'completed', process, calledAt, returnedAt, input, output };
}

export function unknown<Input>(
  process: string,
  calledAt: number,
  input: Input,
): UnknownOperation<Input> {
  return { kind: 'unknown', process, calledAt, returnedAt: Number.POSITIVE_INFINITY, input };
}

/** True if `first` returned before `second` was called. */
export function precedes(first: Interval, second: Interval): boolean {
  return first.returnedAt < second.calledAt;
}

/** The history until `moment`. Operations that had not returned by then are unknown. */
export function prefixUntil<Input, Output>(
  history: History<Input, Output>,
  moment: number,
): History<Input, Output> {
  return history
    .filter((operation) => operation.calledAt <= moment)
    .map((operation) =>
      operation.returnedAt <= moment
        ? operation
        : unknown(operation.process, operation.calledAt, operation.input),
    );
}
