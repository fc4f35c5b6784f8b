import type { Operation } from './history.ts';

/** Identifies a state. Compared by `===`. */
export type StateId = string | number | null;

/**
 * Model of an object whose operations take effect one at a time. An operation can lead to several
 * states, because pending ones do.
 */
export interface Model<State, Input, Output> {
  readonly initial: State;

  /**
   * Returns the possible states after the operation took effect in `state`. Empty if it could not
   * have given that response. For a pending operation, returns every possible state.
   */
  step(state: State, operation: Operation<Input, Output>): readonly State[];

  /** Returns equal values for equal states, and different ones otherwise. */
  identify(state: State): StateId;

  /** Describes an operation for explanations. */
  describe(operation: Operation<Input, Output>): string;
}
