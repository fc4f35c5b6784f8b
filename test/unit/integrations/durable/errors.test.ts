import { expect, test } from 'vitest';
import {
  AcquireTimeoutError,
  HoldEndedError,
  InvalidArgumentError,
} from '../../../../lib/index.ts';
import { reviveError, storeError } from '../../../../lib/integrations/durable/steps.ts';

test.each([
  new AcquireTimeoutError('it', 1, 'b'),
  new HoldEndedError('it', 7, 'paused', 'late'),
  new InvalidArgumentError('permits', 'a number', 'two'),
])('a step that is recorded as JSON keeps the fields of $code', (error) => {
  const revived = reviveError(JSON.parse(JSON.stringify(storeError(error))));
  expect({ ...revived, message: revived.message }).toEqual({ ...error, message: error.message });
});
