import type { Failure } from '../table/engine.ts';

/** DynamoDB would respond with a ValidationException. The engine returns it as a failure. */
export class InvalidRequest extends Error {}

export function invalidValue(message: string): InvalidRequest {
  return new InvalidRequest(`One or more parameter values were invalid: ${message}`);
}

export class MissingTable extends Error {}

/** Converts the error of a refused request, and throws any other. */
export function failureOf(error: unknown): Failure {
  if (error instanceof InvalidRequest) {
    const message = `ValidationException: ${error.message}`;
    return { reason: 'invalid-request', retryable: false, message };
  }
  if (error instanceof MissingTable) {
    return { reason: 'table-missing', retryable: false, message: error.message };
  }
  throw error;
}
