import { expect, test } from 'vitest';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { runExecutions, runWithClaims } from './state-machine.ts';

test('the state machine limits concurrency despite crashes, and releases on failure', async () => {
  const inputs = Array.from({ length: 5 }, (_, number) => ({ crashes: number % 4 }));
  expect(await runWithClaims(3, inputs)).toEqual({
    results: inputs.map(({ crashes }) => (crashes < 3 ? 'succeeded' : 'ScanFailed')),
    mostScanning: 3,
    owners: [],
  });
});

test('the state machine does the same with exported permits', async () => {
  const inputs = Array.from({ length: 12 }, (_, number) => ({ crashes: number % 4 }));
  expect(await runExecutions(new VirtualTable(), 3, inputs)).toEqual({
    results: inputs.map(({ crashes }) => (crashes < 3 ? 'succeeded' : 'ScanFailed')),
    mostScanning: 3,
    free: 3,
  });
});
