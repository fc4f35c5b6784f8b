import type { Image, StreamRecord } from '../../../../functions/fanout/stream-record.ts';
import { TIME_TO_LIVE_IDENTITY } from '../../../../functions/fanout/stream-record.ts';
import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Item, Key } from '../../../support/tables/language.ts';

/** A row before and after a write. `undefined` if there is none. */
export interface Written {
  readonly key: Key;
  readonly before?: Item;
  readonly after?: Item;
}

/** Stream record for a write. */
export function recordOf({ key, before, after }: Written, sequenceNumber: number): StreamRecord {
  const image = (item: Item) => encodeItem({ ...item, ...key }) as unknown as Image;
  return {
    eventName: before === undefined ? 'INSERT' : after === undefined ? 'REMOVE' : 'MODIFY',
    dynamodb: {
      ApproximateCreationDateTime: 1_700_000_000,
      Keys: encodeItem({ pk: key.pk, sk: key.sk }) as unknown as Image,
      SequenceNumber: `${sequenceNumber}`,
      ...(before && { OldImage: image(before) }),
      ...(after && { NewImage: image(after) }),
    },
  };
}

export function recordsOf(...writes: readonly Written[]): StreamRecord[] {
  return writes.map((written, index) => recordOf(written, 100 + index));
}

/** The records of a stream that has only one image, or none. */
export function viewedAs(StreamViewType: string, ...writes: readonly Written[]): StreamRecord[] {
  return recordsOf(...writes).map(
    ({ dynamodb: { NewImage, OldImage, ...rest } = {}, ...record }) => ({
      ...record,
      dynamodb: {
        ...rest,
        StreamViewType,
        ...(StreamViewType === 'NEW_IMAGE' && NewImage && { NewImage }),
        ...(StreamViewType === 'OLD_IMAGE' && OldImage && { OldImage }),
      },
    }),
  );
}

export function byTimeToLive(record: StreamRecord): StreamRecord {
  return { ...record, userIdentity: TIME_TO_LIVE_IDENTITY };
}

const HEAD = { sk: 'head' };

/** A write that moves the head of a document to a revision. */
export function publish(name: string, revision: number): Written {
  const key = { pk: `photos#config#${name}`, ...HEAD };
  const head = (number: number) => ({ revision: number, version: number, epoch: 'e' });
  const after = head(revision);
  return revision === 1 ? { key, after } : { key, before: head(revision - 1), after };
}

export function groupHead(name: string, revision: number): Written {
  const key = { pk: `photos#group#${name}`, sk: 'group' };
  return { key, before: { revision: revision - 1 }, after: { revision, event: 'announced' } };
}

const MEMBER = {
  ...{ generation: 7, version: 1, state: 'active', address: '10.0.0.7', weight: 1 },
  meta: { secret: 'hush' },
};
const BEAT = { beat: 3, expiresAt: 9 };

export function memberKey(member: string): Key {
  return { pk: 'photos#group#resizers', sk: `member#${encodeURIComponent(member)}#incarnation-1` };
}

export function join(member: string): Written {
  return { key: memberKey(member), after: { beat: 1, member: MEMBER, event: 'joined' } };
}

export function leave(member: string): Written {
  const before = { ...BEAT, member: MEMBER };
  const after = { ...before, 'drop:membership': 1, event: 'left' };
  return { key: memberKey(member), before, after };
}

export function die(member: string): Written {
  const before = { ...BEAT, member: MEMBER, endedAt: 9 };
  return { key: memberKey(member), before, after: { ...BEAT, endedAt: 9, event: 'expired' } };
}

export function change(member: string, told: Item): Written {
  const before = { ...BEAT, member: MEMBER };
  const after = { ...BEAT, member: { ...MEMBER, ...told }, event: 'changed' };
  return { key: memberKey(member), before, after };
}

/** Holder of a row, if any: its token and value. */
interface Held {
  readonly token?: number;
  readonly value?: string;
}

/** A write of a lock or an election, from one holder to another. */
export function transition(
  kind: 'lock' | 'election',
  name: string,
  event: string,
  before: Held,
  after: Held = {},
): Written {
  const key = { pk: `photos#${kind}#${name}`, sk: `hold#${kind}` };
  return { key, before: heldRow('taken', before), after: heldRow(event, after) };
}

export function heldRow(event: string, { token, value = 'hush' }: Held): Item {
  return {
    ...{ event, revision: 9, free: 0, declared: 1, changedAt: 1 },
    ...(token !== undefined && { [`held:host/1/${token}`]: { units: 1, until: 1, token, value } }),
  };
}
