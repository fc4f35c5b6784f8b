import { Hold } from '../hold/hold.ts';
import type { TransactionalRelease } from '../table/joining.ts';

/** The hold of a run of `once` or of a schedule. */
export class JobHold extends Hold {
  /**
   * Only guards the transaction. A lock that is free before the end of its run is recorded looks
   * like that of a run which has died, so another process would start it again.
   */
  override ending(): TransactionalRelease {
    return { statement: () => this.check(), stop: () => {}, settle: async () => {} };
  }
}

/** True if a run was asked to stop, or has lost its lock. Its own release is neither. */
export function wasInterrupted({ signal, ended }: Hold): boolean {
  return signal.aborted && ended?.reason !== 'released';
}
