import { describe, expect, it } from 'vitest';
import { checkScenarios } from './scenarios.ts';
import { type Finding, sources } from './source.ts';

function check(scenario: string, helpers = ''): Finding[] {
  const text = `import { guarantee } from './control.ts';
    ${helpers}
    guarantee('it', control, ${scenario});`;
  return checkScenarios(sources({ 'test/a.test.ts': text }));
}

describe('a scenario that joins conditions', () => {
  it.each([
    ['() => a && b', ''],
    ['async () => { await play(); return (await a) && b && c; }', ''],
    ['() => { if (early) return a && b; return true; }', ''],
    ['() => (early ? true : (a && b))', ''],
    ['() => { const isKept = a && b; return isKept; }', ''],
    ['() => stage.run(work.then(() => a && b))', ''],
    ['() => forAllSeeds(() => a && b)', ''],
    ['async () => await play()', 'function play() { return a && b; }'],
    ['play', 'const play = () => (again ? play() : a && b);'],
  ])('is found in: %s', (scenario, helpers) => {
    expect(check(scenario, helpers)).toEqual([expect.stringContaining('return named conditions')]);
  });

  it.each([
    ['() => ({ isInRange: 1 < a && a < 9, isOnly: b })', ''],
    ['() => { const isDue = a && b; return play(isDue); }', ''],
    ['() => { const isDue = () => { return a && b; }; return isKept; }', ''],
    ['() => runs.some((run) => run.isLate && run.isFirst)', ''],
    ['() => { const isKept = a; return isKept; }', 'const isKept = a && b;'],
    ['() => isKept', 'function other() { const isKept = a && b; }'],
  ])('is not seen in: %s', (scenario, helpers) => {
    expect(check(scenario, helpers)).toEqual([]);
  });
});
