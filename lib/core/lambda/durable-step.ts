import { AsyncResource } from 'node:async_hooks';
import { isRecord } from '../util/record.ts';

/** True for the event of an invocation of a durable execution. */
export function isDurableEvent(event: unknown): boolean {
  return isRecord(event) && event.DurableExecutionArn !== undefined;
}

/**
 * True if the running code was called from a step of the durable SDK.
 *
 * After an operator's pause, the SDK responds while steps still run, and its response is the same as
 * for a wait. Only its asynchronous context tells a lock inside a step from a lock around a wait.
 * The SDK doesn't export that context, so this looks among all stores that Node has captured in a
 * new resource. Should Node or the SDK change them, no code counts as inside a step, and a pause
 * fails the execution instead of letting a wrong program go on.
 */
export function isInDurableStep(): boolean {
  const resource = new AsyncResource('holdfast');
  const members = Object.getOwnPropertySymbols(resource).map((key) => Reflect.get(resource, key));
  // Node's own kind of map is no instance of `Map`.
  const stores: Map<unknown, unknown> | undefined = members.find((each) => each?.values);
  return [...(stores?.values() ?? [])].some(isStepStore);
}

/** The store of a child context has the same members, but no attempt. */
function isStepStore(store: unknown): boolean {
  return isRecord(store) && 'durableExecutionMode' in store && typeof store.attempt === 'number';
}
