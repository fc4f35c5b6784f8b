import type { Library } from '../mutation/load.ts';
import type { Context, Subject } from './subject.ts';

/** Stands in for a call. `proceed` makes the real call. */
export type Interceptor = (
  given: readonly unknown[],
  proceed: (edited: readonly unknown[]) => unknown,
) => unknown;

/**
 * Intercepts the first call of this name that a subject makes after `arm()`. The subject needs no
 * code for that: it gets proxies, which find the call by its name.
 */
export function interceptCall(
  lib: Library,
  name: string,
  subject: Subject,
  interceptor: Interceptor,
): { readonly intercepted: Subject; readonly arm: () => void } {
  const method = name.split('.').at(-1);
  let isArmed = false;
  const spy = spyOn((called, given, proceed) => {
    if (!isArmed || called !== method) return proceed(given);
    isArmed = false;
    return interceptor(given, proceed);
  });
  const spied = spy({ ...lib });
  const open = ({ holdfast, other, ...rest }: Context) =>
    subject.open({ ...rest, lib: spied, holdfast: spy(holdfast), other: { ...other, lib: spied } });
  const arm = () => {
    isArmed = true;
  };
  return { intercepted: { ...subject, open }, arm };
}

/** Returns a function that wraps an object, and the objects that its methods hand out. */
function spyOn(onCall: (name: string, ...call: Parameters<Interceptor>) => unknown) {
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
          return spy(
            onCall(String(name), original, (edited) => Reflect.apply(member, target, edited)),
          );
        };
      },
    });
    targets.set(proxy, value);
    return proxy;
  }
  return spy;
}
