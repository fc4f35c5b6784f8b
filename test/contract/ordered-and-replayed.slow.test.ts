/** These options give a call another path to its result, so the rules apply to them separately. */
import { describe, test } from 'vitest';
import { loadLibrary } from '../mutation/load.ts';
import { RULES } from './rules.ts';
import { BOTH, type Context, direct, on, type Subject } from './subject.ts';
import { SUBJECTS } from './subjects.ts';

const lib = await loadLibrary();

const ordered = ({ lib, holdfast }: Context) => lib.sequence(holdfast, 'it', { ordered: true });
const onReplay = async () => {};

const VARIANTS: Readonly<Record<string, Subject>> = {
  'next() with ordered': on(ordered, (it, options) => it.next(options), { takes: BOTH }),
  'take() with ordered': on(ordered, (it, options) => it.take(3, options), { takes: BOTH }),
  'once() with onReplay': direct(
    (c, options) => c.lib.once(c.holdfast, 'it', c.work, { ...options, onReplay }),
    { takes: BOTH, occupy: SUBJECTS.once?.occupy, takesHold: true },
  ),
};

describe.each(Object.entries(VARIANTS))('%s', (_, subject) => {
  for (const [rule, { appliesTo, check }] of Object.entries(RULES)) {
    if (appliesTo(subject)) test(rule, () => check(lib, subject));
  }
});
