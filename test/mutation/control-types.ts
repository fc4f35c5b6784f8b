/** What the compiler must refuse in a control. `npm run check:types` checks it, and nothing runs it. */
import { guarantee } from './control.ts';

export function checkTypes(): void {
  const named = async () => ({ isFirst: true, isOnly: true });
  guarantee('fits', { without: { 'join-twice': 'isOnly' } }, named);
  // @ts-expect-error: the control names no condition
  guarantee('none', { without: 'join-twice' }, named);
  // @ts-expect-error: the condition is unknown
  guarantee('unknown', { without: { 'join-twice': 'isOlny' } }, (library) => ({
    isOnly: !library,
  }));
  // @ts-expect-error: the bug is unknown
  guarantee('no bug', { without: { 'no-such-bug': 'isOnly' } }, named);
  // @ts-expect-error: the scenario has no conditions
  guarantee('boolean', { without: { 'join-twice': 'isOnly' } }, () => true);
  // @ts-expect-error: the set of conditions is empty
  guarantee('empty', { without: { 'join-twice': 'isOnly' } }, () => ({}));
}
