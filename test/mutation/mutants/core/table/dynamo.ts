import type { Mutant } from '../../../mutant.ts';

export const TABLE_DYNAMO_MUTANTS = [
  {
    name: 'mock-taken-for-outage',
    realBug: 'a test with a mocked client times out before the lock says what is wrong',
    file: 'lib/core/table/dynamo/errors.ts',
    find: 'error.message === MOCKED.message',
    replace: 'false',
  },
  {
    name: 'conflict-is-final',
    realBug: 'a conflict with a write in another region is missing in the list of retryable errors',
    file: 'lib/core/table/dynamo/errors.ts',
    find: "reason: 'conflict',\n    retryable: true,",
    replace: "reason: 'conflict',\n    retryable: false,",
  },
  {
    name: 'sdk-draws-the-token',
    realBug: 'DynamoDB takes the transactions of two copies of a snapshot for one',
    file: 'lib/core/table/dynamo/sdk.ts',
    find: 'withToken(request, this.#random)',
    replace: 'request.input',
  },
  {
    name: 'proxy-page-tells-the-time',
    realBug: 'the error pages of a proxy with a wrong clock give a lock two holders',
    file: 'lib/core/table/dynamo/attempt.ts',
    find: "response.headers['x-amzn-requestid'] !== undefined",
    replace: 'true',
  },
  {
    name: 'late-address-is-dropped',
    realBug: 'while DNS takes two seconds, the table is unreachable',
    file: 'lib/core/table/dynamo/lookup.ts',
    find: 'ageOf(clock, last?.at) < KEEP_MS',
    replace: 'false',
  },
] as const satisfies readonly Mutant[];
