import type { Operation } from './history.ts';
import type { Model } from './model.ts';

export type MutexInput =
  { readonly kind: 'acquire' } | { readonly kind: 'release'; readonly token: number };

export type MutexOutput =
  | { readonly kind: 'granted'; readonly token: number }
  /** Result of a release by the holder. */
  | { readonly kind: 'done' }
  /** Result of a release by a process that is not the holder any more. */
  | { readonly kind: 'lost' };

/** State of the lock: its holder and the last token. */
export type MutexState =
  | { readonly kind: 'free'; readonly last: number }
  | { readonly kind: 'held'; readonly token: number }
  /** Held by a pending acquire. Only a lower bound of its token is known. */
  | { readonly kind: 'held-by-unknown'; readonly atLeast: number };

type MutexOperation = Operation<MutexInput, MutexOutput>;

/**
 * Model of a lock with fencing tokens: each grant has a larger token than all before. Leases can
 * expire, so an acquire can also succeed on a held lock, and the old holder has lost it then.
 */
export const fencedMutexModel: Model<MutexState, MutexInput, MutexOutput> = {
  initial: { kind: 'free', last: 0 },
  step(state, operation) {
    const { input } = operation;
    return input.kind === 'acquire'
      ? acquire(state, operation)
      : release(state, input.token, operation);
  },
  identify(state) {
    switch (state.kind) {
      case 'free':
        return `free after ${state.last}`;
      case 'held':
        return `held by ${state.token}`;
      case 'held-by-unknown':
        return `held by ${state.atLeast} or more`;
    }
  },
  describe(operation) {
    const { input } = operation;
    const call = `${input.kind}(${input.kind === 'acquire' ? '' : input.token})`;
    if (operation.kind === 'unknown') return `${call} -> unknown`;
    const { output } = operation;
    return `${call} -> ${output.kind === 'granted' ? output.token : output.kind}`;
  },
};

function acquire(state: MutexState, operation: MutexOperation): readonly MutexState[] {
  const last = lastToken(state);
  if (operation.kind === 'unknown') return [{ kind: 'held-by-unknown', atLeast: last + 1 }];
  const { output } = operation;
  if (output.kind !== 'granted' || output.token <= last) return [];
  return [{ kind: 'held', token: output.token }];
}

function release(
  state: MutexState,
  token: number,
  operation: MutexOperation,
): readonly MutexState[] {
  const after: MutexState = { kind: 'free', last: token };
  const holds =
    (state.kind === 'held' && state.token === token) ||
    (state.kind === 'held-by-unknown' && state.atLeast <= token);
  // If the holder's token is unknown, it may or may not be this one.
  const mayNotHold = !(state.kind === 'held' && state.token === token);
  if (operation.kind === 'unknown') {
    return holds && mayNotHold ? [after, state] : [holds ? after : state];
  }
  switch (operation.output.kind) {
    case 'done':
      return holds ? [after] : [];
    case 'lost':
      return mayNotHold ? [state] : [];
    case 'granted':
      return [];
  }
}

/** The last token. Grants must have a larger one. */
function lastToken(state: MutexState): number {
  switch (state.kind) {
    case 'free':
      return state.last;
    case 'held':
      return state.token;
    case 'held-by-unknown':
      return state.atLeast;
  }
}
