import { describe, expect, it } from 'vitest';
import type { Consumer } from './consumer.ts';
import { readDocuments } from './markdown.ts';
import { compileExamples, type Example, examplesOf, GROUPS, runExamples } from './run-examples.ts';

/** Returns the programs of the manual in a folder. */
export function readExamples(folder = '.'): readonly Example[] {
  return readDocuments(folder).flatMap((path) => examplesOf(path, folder));
}

/**
 * Every program that the documents show runs where the package is installed, and prints what they
 * show as its output.
 *
 * @param released the folder of a release's manual, whose programs may warn and linger
 */
export function describeExamples(installed: () => Consumer, released?: string): void {
  const examples = readExamples(released);
  describe('the programs in the documents', { timeout: 120_000 }, () => {
    it('are accepted by the compiler, strictly', async () => {
      expect(await compileExamples(installed(), examples)).toEqual([]);
    });

    it.each(Object.entries(GROUPS))('run to their end: %s', async (_, isMember) => {
      const members = examples.filter(isMember);
      expect(members.length).toBeGreaterThan(1);
      const { failures, annoyances } = await runExamples(installed(), members);
      expect(failures).toEqual([]);
      if (released === undefined) expect(annoyances).toEqual([]);
    });
  });
}

/** The negative control: programs that annoy their reader are told from those that mean to. */
export function describeAnnoyances(installed: () => Consumer): void {
  it('reports programs that warn or linger, unless they say so', async () => {
    const warning = (name: string) => `import { Holdfast } from 'holdfast';
      import { rateLimit } from 'holdfast/rate-limit';
      await rateLimit(new Holdfast(), '${name}', { limit: 100_000, perMs: 1_000 }).tryTake();`;
    const silence = 'await new Promise((resolve) => setTimeout(resolve, 300));';
    const texts = {
      warns: warning('a'),
      showsWarning: `${warning('b')} // Warns: HOLDFAST_RATE_LIMIT_TOO_HIGH`,
      silent: silence,
      showsSilence: `${silence} // Lingers`,
      // This timer comes last, so that no other program outlasts it.
      alive: 'setTimeout(() => {}, 1_500);',
    };
    const examples = Object.entries(texts).map(([name, text]) => ({
      name,
      text,
      language: 'js',
      line: 1,
    }));
    const { failures, annoyances } = await runExamples(installed(), examples, 100);
    expect(failures).toEqual([]);
    expect(annoyances.filter((line) => line.startsWith('showsSilence'))).toEqual([]);
    expect(annoyances.filter((line) => line.includes(' warns '))).toEqual([
      expect.stringMatching(/^warns.mjs warns HOLDFAST_RATE_LIMIT_TOO_HIGH/),
    ]);
    expect(annoyances).toContain('silent.mjs ends after a long silence');
    expect(annoyances).toContain('alive.mjs keeps the process alive after its end');
  });
}

/** The negative control: output that differs from what a page shows is reported. */
export function describeOutputs(installed: () => Consumer): void {
  it('reports programs that print something else than their page shows', async () => {
    const outputs = {
      same: 'orders { left: 2 }\ndone\n',
      other: 'orders { left: 3 }\ndone\n',
      fewer: 'orders { left: 2 }\n',
      more: 'orders { left: 2 }\ndone\ndone\n',
      swapped: 'done\norders { left: 2 }\n',
    };
    const text = "console.log('orders', { left: 2 }); setTimeout(() => console.log('done'));";
    const examples = Object.entries(outputs).map(([name, output]) => ({
      name,
      text,
      output,
      language: 'js',
      line: 1,
    }));
    const { failures } = await runExamples(installed(), examples);
    expect(failures.map((failure) => failure.split('.mjs prints')[0])).toEqual([
      'other',
      'fewer',
      'more',
      'swapped',
    ]);
  });
}
