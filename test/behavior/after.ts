import { type Context, on, type Subject } from '../contract/subject.ts';

/** A call that follows some preparation of the whole context. */
export function after(
  prepare: (context: Context) => Promise<unknown>,
  call: (context: Context) => Promise<unknown>,
): Subject {
  return on((context) => prepare(context).then(() => context), call);
}
