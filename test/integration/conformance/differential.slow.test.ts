import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { EngineResult } from '../../../lib/core/table/engine.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { checkProperty } from '../../support/runner/check-property.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import type { Item, Key, WriteRequest } from '../../support/tables/language.ts';
import { PlainTable, type WriteResult } from '../../support/tables/plain-table.ts';
import { deviationOf } from './deviations.ts';
import { ENGINES, freshKey, TABLE, useEngine } from './engines.ts';
import { type RandomCase, randomCase } from './random-case.ts';

/** Number of cases to run concurrently, because most of the time is spent waiting for requests. */
const BATCH = { minLength: 1, maxLength: 40, size: 'max' } as const;
const BATCHES_A_SEED = 10;
/** Run more for a release: `HOLDFAST_CASES=20000 npx vitest run test/integration/conformance/differential`. */
const CASES_MIN = wholeNumber('HOLDFAST_CASES', process.env.HOLDFAST_CASES ?? 300);
const TIMEOUT_MS = 60_000 + 30 * CASES_MIN;
/** Minimum share of each kind of outcome, to check that the generator covers them all. */
const SHARE_MIN = 0.1;
/** Shrinking a batch can outlast the test, whose timeout would then hide the disagreement. */
const SEED_MS_MAX = 45_000;
/** A process that stalls for seconds loses its connections, which says nothing about the engine. */
const ATTEMPTS_MAX = 3;

for (const engine of ENGINES.filter(({ name }) => name !== 'memory')) {
  describe(`${engine.name} and memory`, () => {
    const running = useEngine(engine);

    test(`agree on ${CASES_MIN} random rows and writes`, { timeout: TIMEOUT_MS }, async (ctx) => {
      if (engine.unavailable !== undefined) ctx.skip(engine.unavailable);
      const store = new PlainTable(running().open(), TABLE);
      const tally = new Map<string, number>();
      let [cases, excluded] = [0, 0];
      const known = (each: RandomCase) => {
        if (deviationOf(engine.name, each) === undefined) return true;
        excluded += 1;
        return false;
      };
      const property = agreement(store, randomCase.filter(known), (ending) => {
        tally.set(ending, (tally.get(ending) ?? 0) + 1);
        cases += 1;
      });
      for (let seed = 1; cases < CASES_MIN; seed += 1) {
        const plugins = [fc.interruptAfterTimeLimit(SEED_MS_MAX, { failOnInterrupt: true })];
        await fc.assert(property, { numRuns: BATCHES_A_SEED, seed, plugins });
      }
      console.info(`${engine.name}: ${excluded} cases excluded, the others:`, tally);
      for (const ending of ['applied', 'refused', 'failed']) {
        expect(tally.get(ending)).toBeGreaterThan(SHARE_MIN * cases);
      }
    });

    if (engine.name !== 'dynoxide') return;
    // Control: without the filter, the cases that the engine gets wrong are found.
    test('disagree if known deviations are included', async (context) => {
      if (engine.unavailable !== undefined) context.skip(engine.unavailable);
      const property = agreement(new PlainTable(running().open(), TABLE), randomCase, () => {});
      const { errorInstance } = await checkProperty(property, {
        seed: 1,
        numRuns: 200,
        endOnFailure: true,
      });
      expect(String(errorInstance)).toMatch(/^AssertionError/);
    });
  });
}

/** Property: the store has the same outcome as the memory engine in each case. */
function agreement(
  store: PlainTable,
  cases: fc.Arbitrary<RandomCase>,
  onEnding: (kind: Ending['kind']) => void,
) {
  return fc.property(fc.noBias(fc.array(cases, BATCH)), async (batch) => {
    const agree = async (each: RandomCase, attempt = 1): Promise<void> => {
      const key = freshKey();
      const expected = await endingOf(new PlainTable(new MemoryEngine(), 'memory'), key, each);
      try {
        expect(await endingOf(store, key, each)).toEqual(expected);
      } catch (error) {
        if (error instanceof NoResponse && attempt < ATTEMPTS_MAX) return agree(each, attempt + 1);
        throw error;
      }
      onEnding(expected.kind);
    };
    await Promise.all(batch.map((each) => agree(each)));
  });
}

interface Ending {
  readonly kind: WriteResult['kind'];
  /** Row that the write returned. */
  readonly reported: Item | undefined;
  /** Row that a consistent read returned afterwards. */
  readonly stored: Item | undefined;
}

async function endingOf(store: PlainTable, key: Key, each: RandomCase): Promise<Ending> {
  if (each.attributes !== undefined) {
    const put = answered(await store.write({ kind: 'put', item: { ...each.attributes, ...key } }));
    expect(put).toMatchObject({ kind: 'applied' });
  }
  const result = answered(await store.write(requestOf(key, each)));
  const read = answered(await store.get({ key, consistent: true }));
  if (read.kind === 'failed') throw new Error(read.failure.message);
  if (result.kind === 'unknown') throw new Error(result.failure.message);
  if (result.kind === 'failed') expect(result.failure.reason).toBe('invalid-request');
  return {
    kind: result.kind,
    reported: result.kind === 'failed' ? undefined : result.item,
    stored: read.kind === 'found' ? read.item : undefined,
  };
}

class NoResponse extends Error {}

/** Throws if the connection failed. An engine's own error, also a 500, has a date. */
function answered<Result extends EngineResult>(result: Result): Result {
  const { failure, dateMs } = result;
  if (failure?.retryable && dateMs === undefined) throw new NoResponse(failure.message);
  return result;
}

function requestOf(
  key: Key,
  { operation, actions, replacement, condition }: RandomCase,
): WriteRequest {
  switch (operation) {
    case 'update':
      return { kind: 'update', key, actions, condition };
    case 'put':
      return { kind: 'put', item: { ...replacement, ...key }, condition };
    case 'delete':
      return { kind: 'delete', key, condition };
  }
}
