import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it, type TestContext } from 'vitest';
import { bundle } from '../../../scripts/bundle.mjs';
import { expectFound } from '../../mutation/control.ts';
import { bundlePlanted } from '../../mutation/load.ts';
import { runProcess, startProcess } from '../../support/system/processes.ts';

/** For busy machines. An idle one takes a third of this. */
const TIMEOUT_MS = 180_000;

/** Starts the same program as `npm start`, with a bug in the library of the front ends. */
async function start({ onTestFinished }: TestContext): Promise<ChildProcess> {
  const [main = ''] = await Promise.all([
    ...['story/main', 'story/table', 'site/image-server'].map((program) =>
      bundle(`examples/${program}.ts`, { output: `story/${program}.js` }),
    ),
    bundlePlanted('examples/site/front-end.ts', 'story', 'no-fence-compare', {
      output: 'story/site/front-end.js',
    }),
  ]);
  const story = startProcess(process.execPath, [main]);
  story.stderr.pipe(process.stderr);
  onTestFinished(() => void story.kill('SIGKILL'));
  return story;
}

describe.concurrent('the story of npm start', { timeout: TIMEOUT_MS }, () => {
  // Each build also runs `npm start` itself, which must succeed without the bug.
  it('runs to the end, and reports the damage of a broken fence', async (context) => {
    const story = await start(context);
    const [output, [code]] = await Promise.all([
      text(story.stdout as NodeJS.ReadableStream),
      once(story, 'exit'),
    ]);
    expect(code, output).toBe(1);
    const verdicts = verdictsIn(output);
    expect(verdicts, output).toHaveLength(7);
    const shown = verdictsIn(readFileSync('README.md', 'utf8'));
    expect(shown.map(wordingOf), "the README's output").toEqual(verdicts.map(wordingOf));
    const broken = verdicts.filter((line) => line.includes('BROKEN'));
    expectFound('no-fence-compare', broken.join('\n'), /^locks .* 0 refused, 1 let through$/);
    expect(output.split('\n').filter((line) => line.length > 100)).toEqual([]);
  });

  it('leaves no process behind when it is killed', async (context) => {
    const story = await start(context);
    let children: readonly number[] = [];
    while (children.length === 0) {
      await delay(100);
      children = childrenOf(story);
    }
    story.kill('SIGKILL');
    while (children.some(isAlive)) await delay(100);
  });

  it('says on Windows which systems it needs, and starts nothing', async () => {
    const main = await bundle('examples/story/main.ts', { output: 'story/windows/main.js' });
    const windows =
      "data:text/javascript,Object.defineProperty(process,'platform',{value:'win32'})";
    expect(await runProcess(process.execPath, ['--import', windows, main])).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/^The demo needs Linux, macOS, or WSL.*\n$/),
    });
  });
});

function verdictsIn(output: string): string[] {
  return output.split('\n').filter((line) => /^[a-z ]+ (yes|BROKEN) /.test(line));
}

/** A verdict without what differs from run to run. */
function wordingOf(verdict: string): string {
  return verdict.replace(/ +(yes|BROKEN) +/, ': ').replace(/[\d.]+/g, 'N');
}

function childrenOf({ pid }: ChildProcess): readonly number[] {
  const { stdout } = spawnSync('pgrep', ['-P', `${pid}`], { encoding: 'utf8' });
  return stdout.split('\n').filter(Boolean).map(Number);
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
