import type { InvocationContext } from '../lib/lambda/context.ts';
import { type AnnouncedChange, handleEvent } from '../lib/watch/announced-changes.ts';
import { type DetailByType, type DetailType, EVENT_SOURCE, type Sequenced } from './events.ts';
import { withPosition } from './position.ts';

/** An event from EventBridge, with the members that are used here. */
export interface BusEvent {
  /** `holdfast` for events of the fan-out function. */
  readonly source: string;
  /** Type of the event, such as `config.changed`. */
  readonly 'detail-type': string;
  /** Content of the event. Its type depends on `detail-type`, see {@link DetailByType}. */
  readonly detail: unknown;
}

/** Asynchronous functions to call, by the type of the event. They get the handler's `context`. */
export type Reactions<Context = InvocationContext> = {
  readonly [Type in DetailType]?: (detail: DetailByType[Type], context: Context) => Promise<void>;
};

/** Like {@link Reactions}, for functions that are synchronous, or use `sequence` or `changedAt`. */
export type SequencedReactions<Context = InvocationContext> = {
  readonly [Type in DetailType]?: (
    detail: Sequenced<DetailByType[Type]>,
    context: Context,
  ) => unknown;
};

/** Version of the event format that this package understands. */
const VERSION = 1;

/**
 * Creates a Lambda handler that calls a function for each type of event. It ignores events of other
 * types, from other sources or in a newer format. If your function throws, EventBridge delivers the
 * event again. Wrap it in `holdfast.handler` if your functions use Holdfast.
 *
 * In your function, the document or group that has changed comes from no cache that is older than
 * the event. Other documents are read again too, unless the call has `maxAgeMs`. Those reads get a
 * tenth of the invocation's time, and then the cache answers.
 *
 * @example
 * ```ts
 * export const handler = holdfast.handler(
 *   onChanges({
 *     'config.changed': async ({ name }) => {
 *       if (name === 'limits') await limits.get();
 *     },
 *   }),
 * );
 * ```
 */
export function onChanges<Context = InvocationContext>(
  reactions: SequencedReactions<Context>,
): (event: BusEvent, context?: Context) => Promise<void> {
  return async (event, context) => {
    if (event.source !== EVENT_SOURCE || !Object.hasOwn(reactions, event['detail-type'])) return;
    const { detail } = event;
    if (typeof detail !== 'object' || detail === null || !('v' in detail)) return;
    if (detail.v !== VERSION) return;
    const react = reactions[event['detail-type'] as DetailType] as
      | ((detail: object, context?: Context) => unknown)
      | undefined;
    await handleEvent(changesIn(event), () => react?.(withPosition(event, detail), context));
  };
}

/** Returns what an event says to caches. Leaders and locks are always read from the table. */
function changesIn({ 'detail-type': type, detail }: BusEvent): readonly AnnouncedChange[] {
  if (type === 'config.changed') {
    const { namespace, name, revision, change } = detail as DetailByType[typeof type];
    // The event of a removal has the revision of the row that was removed.
    return [{ namespace, kind: 'config', name, ...(change !== 'removed' && { revision }) }];
  }
  if (!type.startsWith('group.member-')) return [];
  const { namespace, name, incarnation, version } = detail as DetailByType['group.member-joined'];
  const member = { incarnation, version: type === 'group.member-left' ? undefined : version };
  return [{ namespace, kind: 'group', name, member }];
}
