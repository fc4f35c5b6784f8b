/** Finds the parts of its arguments that a call reads after it has returned to its caller. */
import { isPlainObject } from '../../lib/core/table/value.ts';
import type { Library } from '../mutation/load.ts';
import { interceptCall } from './intercept-call.ts';
import type { Subject } from './subject.ts';
import { Trial } from './trial.ts';

/** A wait and a retry reach code that a free call doesn't. */
const SCENES = ['free', 'blocked', 'cut off'] as const;

/** Returns paths such as `2.meta.port`, which begin with the number of the argument. */
export async function findLateReads(
  lib: Library,
  name: string,
  subject: Subject,
): Promise<string[]> {
  const late = new Set<string>();
  for (const scene of SCENES) {
    if (scene === 'blocked' && !subject.occupy && !subject.supply) continue;
    let hasReturned = false;
    const note = (path: string) => {
      if (hasReturned) late.add(path);
    };
    const { intercepted, arm } = interceptCall(lib, name, subject, (given, proceed) => {
      const result = proceed(given.map((each, at) => watch(each, `${at + 1}`, note)));
      hasReturned = true;
      return result;
    });
    const trial = new Trial(lib);
    await (scene === 'blocked' ? trial.blocked(intercepted) : trial.free(intercepted));
    arm();
    if (scene === 'cut off') trial.cutOffAfter(0);
    const call = trial.call();
    await trial.end(call, 1_000);
    if (scene === 'blocked') await trial.unblock();
    trial.process.network.heal();
    const { how } = await trial.end(call);
    if (!hasReturned) throw new Error(`the subject ${name} makes no call of that name`);
    if (scene === 'free' && how !== 'returned') throw new Error(`${name} ends with ${how}`);
  }
  return [...late].sort();
}

/** Reports each read of a plain object or an array, at any depth, and also of a missing field. */
function watch(value: unknown, path: string, onRead: (path: string) => void): unknown {
  if (!isPlainObject(value) && !Array.isArray(value)) return value;
  // A proxy must return the very members of a frozen target.
  return new Proxy(Array.isArray(value) ? [...value] : { ...value }, {
    get(target, name) {
      const member = `${path}.${String(name)}`;
      onRead(member);
      return watch(Reflect.get(target, name), member, onRead);
    },
    ownKeys(target) {
      onRead(`${path}.*`);
      return Reflect.ownKeys(target);
    },
  });
}
