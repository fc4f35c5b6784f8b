import type { Stage } from '../core/request/admission.ts';

/** The stage with which the requests of one public call queue for sockets. */
export interface CallStage {
  readonly current: Stage;
  /** Lets the call's later requests overtake new calls in a long queue. */
  begin(): void;
}

/** Returns the stage of a call that is new until its first request ends, or it renews a claim. */
export function newCallStage(): CallStage {
  let current: Stage = 'new';
  return {
    get current() {
      return current;
    },
    begin: () => {
      current = 'begun';
    },
  };
}

/** Group commits can go on for minutes. If they overtook, new calls would get no socket. */
export const ALWAYS_NEW: CallStage = { current: 'new', begin: () => {} };
