/** Makes a call of the contract with one argument or option replaced by an accidental value. */
import { isHoldfastError } from '../../lib/index.ts';
import type { Library } from '../mutation/load.ts';
import type { Context, Subject } from './subject.ts';
import { type Outcome, Trial } from './trial.ts';

/** Changes the arguments of a call. */
export type Edit = (given: readonly unknown[]) => readonly unknown[];

/** How a call ended, and what it was given before the edit. */
export interface Accident extends Outcome {
  readonly given: readonly unknown[];
  /** The message of the error, if it is `invalid-argument`. */
  readonly refusal: string | undefined;
}

/**
 * Runs a subject, and edits the arguments of its call. The subject needs no code for that: it gets
 * proxies, which find the call by its name.
 */
export async function callEdited(
  lib: Library,
  name: string,
  subject: Subject,
  edit: Edit,
): Promise<Accident> {
  const method = name.split('.').at(-1);
  let isArmed = false;
  let given: readonly unknown[] | undefined;
  const spy = spyOn((called, original) => {
    if (!isArmed || called !== method) return original;
    isArmed = false;
    given = original;
    return edit(original);
  });
  const trial = new Trial(lib);
  const spied = spy({ ...lib });
  const open = ({ holdfast, other, ...rest }: Context) =>
    subject.open({ ...rest, lib: spied, holdfast: spy(holdfast), other: { ...other, lib: spied } });
  await trial.free({ ...subject, open });
  isArmed = true;
  const outcome = await trial.end(trial.call(), 2_000);
  if (given === undefined) throw new Error(`the subject ${name} makes no call of that name`);
  const { error } = outcome;
  const refusal = isHoldfastError(error, 'invalid-argument') ? error.message : undefined;
  return { ...outcome, given, refusal };
}

/** Returns a function that wraps an object, and the objects that its methods hand out. */
function spyOn(onCall: (name: string, given: readonly unknown[]) => readonly unknown[]) {
  const targets = new WeakMap<object, object>();
  const unwrap = (value: unknown) => targets.get(value as object) ?? value;
  const wrapCallback = (value: unknown) =>
    typeof value === 'function' ? (...given: unknown[]) => value(...given.map(spy)) : value;

  function spy<Value>(value: Value): Value {
    if (value instanceof Promise) return value.then(spy) as Value;
    const isPlain = Object(value).constructor === Object;
    const hasMethods =
      !isPlain || Object.values(Object(value)).some((it) => it instanceof Function);
    if (typeof value !== 'object' || value === null || Array.isArray(value) || !hasMethods)
      return value;
    const proxy = new Proxy(value, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function' || name === 'constructor') return spy(member);
        return (...given: unknown[]) => {
          // The calls of a transaction are made on what its callback receives.
          const original = given.map(name === 'transact' ? wrapCallback : unwrap);
          return spy(Reflect.apply(member, target, onCall(String(name), original)));
        };
      },
    });
    targets.set(proxy, value);
    return proxy;
  }
  return spy;
}
