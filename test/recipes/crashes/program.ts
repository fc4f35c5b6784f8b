/** Declares the crash test of a printed program, with the tests of its limit and its controls. */
import { describe, expect, test } from 'vitest';
import type { CrashTestOptions, LocalStack } from '../../../lib/local/index.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';
import { applyEdit, type Edit } from '../load.ts';
import { bundle } from './source.ts';
import { SERVICE_CLIENT, type Services, startStandIn } from './stand-in.ts';

export const TIMEOUT_MS = 900_000;

/** What the manual admits that a program can't survive. */
interface Limit {
  /** Names of runs, or their first words. Each must cause the violation. */
  readonly faults: readonly string[];
  readonly violation: string;
  /** Delays with which the program survives these faults. Without them, the faults are skipped. */
  readonly retryDelaysMs?: readonly number[];
}

/** A bug that is planted in the program's text. */
interface Control extends Edit {
  readonly title: string;
  /** The runs that expose the bug, or `none` if it shows without a fault. */
  readonly fault: string;
  readonly violation: string;
}

type Selection = Pick<CrashTestOptions, 'faults' | 'skip' | 'retryDelaysMs'>;

interface Program<Result> extends Omit<CrashTestOptions<Result>, keyof Selection | 'env'> {
  /** A module that exports `handler`. It can call `services` with `callService(name, input)`. */
  readonly source: string;
  /** Where the module's relative imports begin. */
  readonly folder?: string;
  readonly services?: Services;
  readonly env?: (standInUrl: string) => Record<string, string>;
  readonly survivesLateWrites?: boolean;
  readonly limit?: Limit;
  readonly controls?: readonly Control[];
}

export function describeProgram<Result>(
  stack: LocalStack,
  title: string,
  program: Program<Result>,
): void {
  const { source, folder, services, env, survivesLateWrites, ...rest } = program;
  const { limit, controls, ...options } = rest;

  async function run(selection: Selection, edit?: Edit): Promise<void> {
    const file = await bundle(applyEdit(source, edit) + SERVICE_CLIENT, folder);
    const SERVICE_URL = await startStandIn(services ?? {});
    const variables = { DATA_TABLE: 'data', SERVICE_URL, ...env?.(SERVICE_URL) };
    await stack.crashTest(file, { ...options, ...selection, env: variables });
  }

  async function expectViolation(fault: string, violation: string, edit?: Edit): Promise<void> {
    const needsFault = fault !== 'none';
    const running = run(needsFault ? { faults: [fault] } : {}, edit);
    await expect(running).rejects.toThrow(needsFault ? `faults: ['${fault}` : 'without a fault');
    await expect(running).rejects.toThrow(violation);
  }

  describe(title, { timeout: TIMEOUT_MS }, () => {
    test('passes its crash test', async () => {
      const warnings = captureWarnings();
      const { retryDelaysMs, faults } = limit ?? {};
      await run(retryDelaysMs ? { retryDelaysMs } : { skip: faults });
      expect(warnings).toEqual([]);
    });

    if (survivesLateWrites) test('survives a late write', () => run({ faults: ['late-write'] }));

    if (limit !== undefined) {
      test.each(limit.faults)('fails at %s, as the manual admits', (fault) =>
        expectViolation(fault, limit.violation),
      );
    }

    for (const control of controls ?? []) {
      test(`fails ${control.title}`, () =>
        expectViolation(control.fault, control.violation, control));
    }
  });
}
