import { describe, expect, test } from 'vitest';
import { outcomeOf } from '../../../../lib/local/stream-bridge/outcome.ts';
import { recordsOf } from './records.ts';

const batch = recordsOf(4);
const failing = (...names: readonly unknown[]) => ({
  batchItemFailures: names.map((itemIdentifier) => ({ itemIdentifier })),
});

describe('a response', () => {
  test.each([
    [undefined],
    [null],
    [''],
    [{}],
    [{ batchItemFailures: [] }],
    [{ batchItemFailures: null }],
  ])('%j means success', (response) => {
    expect(outcomeOf(response, batch, true)).toEqual({ kind: 'done' });
  });

  test('resumes at the lowest sequence number in it', () => {
    expect(outcomeOf(failing('4', '2', '3'), batch, true)).toEqual({ kind: 'failed', from: 1 });
  });

  test.each([
    [failing('')],
    [failing(null)],
    [failing('99')],
    [failing('3', 'unheard of')],
    [{ batchItemFailures: [{ id: '2' }] }],
    [{ batchItemFailures: [null] }],
    [{ batchItemFailures: 'all' }],
  ])('%j fails the whole batch', (response) => {
    expect(outcomeOf(response, batch, true)).toEqual({ kind: 'failed', from: 0 });
  });

  test('is ignored unless the mapping reports item failures', () => {
    expect(outcomeOf(failing('1'), batch, false)).toEqual({ kind: 'done' });
  });
});
