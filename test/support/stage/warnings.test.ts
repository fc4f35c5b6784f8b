import { expect, onTestFinished, test } from 'vitest';
import { emitWarning } from '../../../lib/core/util/warn.ts';
import { allowWarning, captureWarnings } from './warnings.ts';

test('only the warnings that a test allows stay off the screen', () => {
  const printed = captureWarnings();
  allowWarning('HOLDFAST_KEEPS_FAILING');
  allowWarning(/disk full/);
  emitWarning('HOLDFAST_KEEPS_FAILING', 'an outage');
  emitWarning('HOLDFAST_STILL_RUNNING', 'another code');
  process.emitWarning(new Error('disk full'));
  process.emitWarning(new Error('another message'));
  expect(printed).toEqual(['another code', 'another message']);
});

test('a warning is allowed only until the test ends', () => {
  const printed = captureWarnings();
  // These hooks run in reverse order.
  onTestFinished(() => {
    emitWarning('HOLDFAST_KEEPS_FAILING', 'too late');
    expect(printed).toEqual(['too late']);
  });
  allowWarning('HOLDFAST_KEEPS_FAILING');
});
