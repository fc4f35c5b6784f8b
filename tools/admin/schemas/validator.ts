import { createContext, runInContext } from 'node:vm';
import type { Clock } from '../../../lib/core/util/clock.ts';
import { stringifyThrown } from '../../../lib/core/util/reason.ts';
import type { SchemaResult, StandardSchema } from '../../../lib/core/util/standard-schema.ts';

/** If the schema throws or hangs, `failure` says so, and is also the only issue. */
export type Validation = SchemaResult<unknown> & { readonly failure?: string };

const VALIDATION_MAX_MS = 5_000;
const TOO_SLOW = `the schema takes more than ${VALIDATION_MAX_MS / 1_000} seconds`;

/** Runs a schema with a time limit. */
export class Validator {
  readonly clock: Clock;
  readonly #schema: StandardSchema;
  readonly #context = createContext();

  constructor(schema: StandardSchema, clock: Clock) {
    this.#schema = schema;
    this.clock = clock;
  }

  async validate(value: unknown): Promise<Validation> {
    const { promise: timeout, resolve } = Promise.withResolvers<Validation>();
    const timer = this.clock.startTimer(VALIDATION_MAX_MS, () => resolve(failed(TOO_SLOW)));
    try {
      // Some libraries change the value in place.
      this.#context.run = () => this.#schema['~standard'].validate(structuredClone(value));
      // No timer can interrupt a regular expression that backtracks forever, but `vm` can.
      const result = runInContext('run()', this.#context, { timeout: VALIDATION_MAX_MS });
      return await Promise.race([result, timeout]);
    } catch (error) {
      const isInterrupted = Object(error).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT';
      return failed(isInterrupted ? TOO_SLOW : `the schema failed: ${stringifyThrown(error)}`);
    } finally {
      timer.cancel();
    }
  }
}

function failed(failure: string): Validation {
  return { failure, issues: [{ message: failure }] };
}
