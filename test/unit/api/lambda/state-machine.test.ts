import { expect, test } from 'vitest';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { runExecutions } from './state-machine.ts';

test('the state machine limits concurrency despite crashes, and releases on failure', async () => {
  const inputs = Array.from({ length: 12 }, (_, number) => ({ crashes: number % 4 }));
  expect(await runExecutions(new VirtualTable(), 3, inputs)).toEqual({
    results: inputs.map(({ crashes }) => crashes < 3),
    mostScanning: 3,
    free: 3,
  });
});
