import type {
  ConfigChangedDetail,
  LeaderChangedDetail,
  LockReleasedDetail,
  MemberDetail,
  Sequenced,
} from './events.ts';
import { type BusEvent, onChanges } from './on-changes.ts';

type Handler = (event: BusEvent) => Promise<void>;

/** @deprecated Use `onChanges({ 'config.changed': react })`. */
export function onConfigChanged(
  react: (detail: Sequenced<ConfigChangedDetail>) => Promise<void>,
): Handler {
  return onChanges({ 'config.changed': react });
}

/** @deprecated Use `onChanges({ 'leader.changed': react })`. */
export function onLeaderChanged(
  react: (detail: Sequenced<LeaderChangedDetail>) => Promise<void>,
): Handler {
  return onChanges({ 'leader.changed': react });
}

/** @deprecated Use `onChanges({ 'lock.released': react })`. */
export function onLockReleased(
  react: (detail: Sequenced<LockReleasedDetail>) => Promise<void>,
): Handler {
  return onChanges({ 'lock.released': react });
}

/** @deprecated Use `onChanges` with the three `group.member-...` types. */
export function onMembersChanged(
  react: (change: 'joined' | 'changed' | 'left', detail: Sequenced<MemberDetail>) => Promise<void>,
): Handler {
  return onChanges({
    'group.member-joined': (detail) => react('joined', detail),
    'group.member-changed': (detail) => react('changed', detail),
    'group.member-left': (detail) => react('left', detail),
  });
}
