import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { runConfigScenario } from './config-scenario.ts';
import { explore } from './explore.ts';

const CLIENTS = { alice: 'append', bob: 'append' } as const;
const EXECUTIONS = 1_000;

describe('every interleaving of two publishers', () => {
  test.each([
    ['version-named-by-number', {}],
    ['head-begun-twice', {}],
    ['version-number-taken-for-proof', {}],
    ['version-overtaken-taken-for-lost', { lostResponses: 1 }],
    ['version-acknowledged-before-the-head', { crashes: 1 }],
  ] as const)('finds the bug %s', async (mutant, faults) => {
    const library = await loadLibrary(mutant);
    const scenario = { clients: CLIENTS, faults, library };
    const run = explore((chooser) => runConfigScenario(scenario, chooser), { limit: EXECUTIONS });
    await expect(run).rejects.toThrow(/^execution \d+/);
  });
});
