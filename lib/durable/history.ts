/** Reads the record of an execution, which Lambda passes to each invocation in its event. */

interface Operation {
  readonly Id?: string;
  readonly ParentId?: string;
  readonly Name?: string;
  readonly Type?: string;
  readonly Status?: string;
  readonly StepDetails?: { readonly Result?: string };
}

interface DurableEvent {
  readonly InitialExecutionState?: {
    readonly Operations?: readonly Operation[];
    readonly NextMarker?: string;
  };
}

/** The invokes and callbacks of a block that had not ended when the invocation began. */
export interface RemoteWork {
  readonly count: number;
  /** False if the event has only a part of the record, so that there may be more. */
  readonly isComplete: boolean;
}

export const NO_REMOTE_WORK: RemoteWork = { count: 0, isComplete: true };

const REMOTE: readonly unknown[] = ['CHAINED_INVOKE', 'CALLBACK'];

/** @param blockId is in the result of the block's step `begin` */
export function findRemoteWork(event: unknown, blockId: string): RemoteWork {
  const state = (event as DurableEvent | undefined)?.InitialExecutionState;
  if (state === undefined) return NO_REMOTE_WORK;
  const { Operations: operations = [], NextMarker } = state;
  const block = operations.find(
    ({ Name, StepDetails }) => Name === 'begin' && StepDetails?.Result?.includes(blockId),
  )?.ParentId;
  if (block === undefined) return { count: 0, isComplete: false };
  const parents = new Map(operations.map(({ Id, ParentId }) => [Id, ParentId]));
  const isInBlock = (id: string | undefined): boolean =>
    id !== undefined && (id === block || isInBlock(parents.get(id)));
  const open = operations.filter(
    ({ Type, Status, ParentId }) =>
      REMOTE.includes(Type) && Status === 'STARTED' && isInBlock(ParentId),
  );
  return { count: open.length, isComplete: !NextMarker };
}
