/** Every public asynchronous call against what `contributing/behavior.md` says about stacks. */
import { describe, expect, test } from 'vitest';
import type { Failure } from '../../lib/core/table/engine.ts';
import { loadLibrary } from '../mutation/load.ts';
import { allowWarning } from '../support/stage/warnings.ts';
import type { Start, Subject } from './subject.ts';
import { SUBJECTS } from './subjects.ts';
import { Trial } from './trial.ts';

const lib = await loadLibrary();
const DENIED: Failure = { reason: 'access-denied', retryable: false, message: 'denied' };

const denyAfter = (delayMs: number) => (trial: Trial) => {
  const deny = () => {
    trial.process.failing = DENIED;
  };
  if (delayMs === 0) deny();
  else trial.stage.clock.startTimer(delayMs, deny);
};

const FAULTS: readonly { readonly begin: (trial: Trial) => void; readonly timeoutMs?: number }[] = [
  ...[0, 12, 700].map((delayMs) => ({ begin: denyAfter(delayMs) })),
  { begin: (trial) => trial.cutOffAfter(0) },
  { begin: (trial) => trial.cutOffAfter(0), timeoutMs: 500 },
  { begin: () => {}, timeoutMs: 500 },
];

type Around = (trial: Trial, work: () => Promise<unknown>) => Promise<unknown>;

const PLACES: Readonly<Record<string, Around>> = {
  'on its own': (_, work) => work(),
  'in a wrapped handler': ({ context }, work) =>
    context.holdfast.handler(work)({}, { getRemainingTimeInMillis: () => 60_000 }),
};

/** Makes one caller and then two fail in each way, and returns their errors. */
async function errorsOf(subject: Subject, around: Around): Promise<(Error | undefined)[][]> {
  const pairs: (Error | undefined)[][] = [];
  for (const callers of [1, 2]) {
    for (const { begin, timeoutMs } of FAULTS) {
      if (timeoutMs !== undefined && !subject.takes?.includes('timeoutMs')) continue;
      const options = timeoutMs === undefined ? {} : { timeoutMs };
      let start: Start;
      const open: Subject['open'] = async (context) => (start = await subject.open(context));
      const trial = await new Trial(lib, { callers }).blocked({ ...subject, open });
      const firstCaller = async () => void (await start(options, 0));
      const secondCaller = async () => void (await start(options, 1));
      const errors: (Error | undefined)[] = [];
      const calls = [firstCaller, secondCaller].slice(0, callers);
      const callAll = () =>
        Promise.all(calls.map((call, at) => call().catch((error) => (errors[at] = error))));
      begin(trial);
      await trial.end(around(trial, callAll).then(() => ({ how: 'returned', ms: 0 })));
      pairs.push(errors);
    }
  }
  return pairs;
}

describe.each(Object.entries(PLACES))(
  "%s, a call's error names only its own caller",
  (_, around) => {
    for (const [name, subject] of Object.entries(SUBJECTS).filter(([, it]) => !it.neverThrows)) {
      test(name, async () => {
        allowWarning('HOLDFAST_TABLE_UNREACHABLE');
        allowWarning('HOLDFAST_RATE_LIMIT_TOO_HIGH');
        const pairs = await errorsOf(subject, around);
        const seen = pairs.flatMap((pair) =>
          pair.flatMap((error, at) => {
            if (error === undefined) return [];
            const callers = [...new Set(error.stack?.match(/(first|second)Caller/g))];
            const own = pair[0] === pair[1] ? [] : [at === 0 ? 'firstCaller' : 'secondCaller'];
            return [{ error, callers, own }];
          }),
        );
        expect(seen).not.toEqual([]);
        for (const { error, callers, own } of seen) {
          expect(callers, error.stack).toEqual(own);
          expect(error.stack).toContain(error.message);
        }
      });
    }
  },
);
