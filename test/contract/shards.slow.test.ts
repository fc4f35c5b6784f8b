/** A semaphore with shards has its own way to wait, so the rules apply to it separately. */
import { describe, test } from 'vitest';
import { loadLibrary } from '../mutation/load.ts';
import { RULES } from './rules.ts';
import { BOTH, type Context, direct, on, type Subject } from './subject.ts';

const lib = await loadLibrary();
/** More shards than a caller tries without a read. */
const SHARDS = 6;

const open = ({ lib, holdfast }: Context) =>
  lib.semaphore(holdfast, 'it', { permits: SHARDS, shards: SHARDS });

async function occupy(context: Context) {
  const holds = await Promise.all(Array.from({ length: SHARDS }, () => open(context).acquire()));
  return () => holds[0]?.release();
}

const WAITS = { takes: BOTH, occupy, takesHold: true };

const SUBJECTS: Readonly<Record<string, Subject>> = {
  tryAcquire: on(open, (it) => it.tryAcquire(), { takesHold: true }),
  acquire: on(open, (it, options) => it.acquire(options), WAITS),
  using: direct((c, options) => open(c).using(c.work, options), WAITS),
  explain: on(open, (it) => it.explain()),
  end: on(open, (it) => it.end('nobody')),
};

describe.each(Object.entries(SUBJECTS))('%s() with shards', (_, subject) => {
  for (const [rule, { appliesTo, check }] of Object.entries(RULES)) {
    if (appliesTo(subject)) test(rule, () => check(lib, subject));
  }
});
