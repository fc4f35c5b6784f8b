/** Reads the record of an execution, which Lambda passes to each invocation in its event. */

interface Operation {
  readonly Id?: string;
  readonly ParentId?: string;
  readonly Name?: string;
  readonly Type?: string;
  readonly SubType?: string;
  readonly Status?: string;
  readonly StepDetails?: { readonly Result?: string };
}

interface DurableEvent {
  readonly InitialExecutionState?: {
    readonly Operations?: readonly Operation[];
    readonly NextMarker?: string;
  };
}

/** What earlier invocations have started elsewhere for a block: its invokes and callbacks. */
export interface RemoteWork {
  /**
   * Number of them that the replay must have reached to know all that are open. `Infinity` if an open
   * one is in a context that has ended, which no replay enters.
   */
  readonly toReplay: number;
  /** False if there may be more. */
  readonly isComplete: boolean;
}

export const NO_REMOTE_WORK: RemoteWork = { toReplay: 0, isComplete: true };

const isOpen = ({ Status }: Operation): boolean => Status === 'STARTED';
/** A context around a callback and its submitter. It ends if that fails, but the callback doesn't. */
const isCallbackWait = (operation?: Operation): boolean =>
  operation?.Type === 'CONTEXT' && operation.SubType === 'WaitForCallback';

/** @param blockId is in the result of the block's step `begin` */
export function findRemoteWork(event: unknown, blockId: string): RemoteWork {
  const state = (event as DurableEvent | undefined)?.InitialExecutionState;
  if (state === undefined) return NO_REMOTE_WORK;
  const { Operations: operations = [], NextMarker } = state;
  const byId = new Map(operations.map((operation) => [operation.Id, operation]));
  const remote = operations.filter(
    (each) =>
      each.Type === 'CHAINED_INVOKE' ||
      isCallbackWait(each) ||
      (each.Type === 'CALLBACK' && !isCallbackWait(byId.get(each.ParentId))),
  );
  const block = operations.find(
    ({ Name, StepDetails }) => Name === 'begin' && StepDetails?.Result?.includes(blockId),
  )?.ParentId;
  // The program's own serializer can hide the id.
  if (block === undefined) return { toReplay: 0, isComplete: !NextMarker && !remote.some(isOpen) };
  /** Returns the contexts between an operation and the block, if it is in that. */
  const findPath = ({ ParentId }: Operation): readonly Operation[] | undefined => {
    if (ParentId === block) return [];
    const parent = ParentId === undefined ? undefined : byId.get(ParentId);
    return parent && findPath(parent)?.concat(parent);
  };
  const own = remote.filter((each) => findPath(each) !== undefined);
  const replayed = own.filter((each) => findPath(each)?.every(isOpen));
  const open = own.filter(isOpen);
  const isReachable = open.every((each) => replayed.includes(each));
  const toReplay = open.length === 0 ? 0 : replayed.length;
  return { toReplay: isReachable ? toReplay : Infinity, isComplete: !NextMarker };
}
