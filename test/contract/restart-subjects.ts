/** `lead` and `keep` with `onError`, whose callback fails once. Each name ends with the method. */
import type { AcquireOptions, RestartOptions } from '../../lib/index.ts';
import { type Context, direct, type Subject } from './subject.ts';
import { SUBJECTS } from './subjects.ts';

type Call = (
  context: Context,
  body: () => boolean,
  options: AcquireOptions & RestartOptions,
) => Promise<boolean | undefined>;

/** The subject returns true if its second run has followed one report of the first run's error. */
function restarting(plain: Subject | undefined, call: Call): Subject {
  const start = async (context: Context, options: AcquireOptions) => {
    const failure = new Error('the first run fails');
    let [runs, reports] = [0, 0];
    const body = () => {
      context.work();
      runs += 1;
      if (runs === 1) throw failure;
      return reports === 1;
    };
    const onError = (error: unknown) => {
      if (error === failure) reports += 1;
    };
    return (await call(context, body, { ...options, onError })) ?? false;
  };
  return direct(start, { ...plain, awaitsTable: 'always' });
}

export const RESTARTING: Readonly<Record<string, Subject>> = {
  'restarting Election.lead': restarting(SUBJECTS['Election.lead'], ({ holdfast }, ...rest) =>
    holdfast.election('it-0').lead('a', ...rest),
  ),
  'restarting Slots.keep': restarting(
    SUBJECTS['Slots.keep'],
    ({ lib, holdfast, callers }, ...rest) =>
      lib.slots(holdfast, 'it', { size: callers }).keep(...rest),
  ),
};
