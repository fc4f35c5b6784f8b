import { afterEach, expect, it, vi } from 'vitest';
import {
  atFullSize,
  atLeast,
  atMost,
  exactly,
  type Section,
  type Target,
  timed,
} from '../../../bench/common/report.ts';
import { runBenchmark } from '../../../bench/common/run-benchmark.ts';

const { argv } = process;
afterEach(() => Object.assign(process, { argv, exitCode: undefined }));

function sectionWith(target: Target, name = 'only'): Section {
  const figures = [{ name: 'figure', value: 2, unit: '', target }];
  return { name, run: async () => ({ title: name, method: '', figures }) };
}

async function run(flags: string, ...sections: readonly Section[]) {
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  process.argv = ['node', 'bench', ...flags.split(' ').filter(Boolean)];
  await runBenchmark('example', sections);
  return { code: process.exitCode ?? 0, output: log.mock.calls.join('\n') };
}

it.each([
  ['an upper limit', '--quick', sectionWith(atMost(2, 1))],
  ['a lower limit', '--quick', sectionWith(atLeast(2, 3))],
  ['a count of a large section', '--quick', atFullSize(sectionWith(exactly(2, 0)))],
  ['a limit of a large section', '--limits', atFullSize(sectionWith(atMost(2, 1)))],
  ['a limit on real time', '', sectionWith(timed(atMost(2, 1)))],
])('a benchmark fails if it misses %s with the flags "%s"', async (_, flags, section) => {
  expect(await run(flags, section)).toEqual({ code: 1, output: expect.stringMatching(/FAIL$/m) });
});

it.each([
  ['on real time', sectionWith(timed(atMost(2, 1)))],
  ['of a large section', atFullSize(sectionWith(atMost(2, 1)))],
])('a quick run says that it does not judge a limit %s', async (_, section) => {
  const output = expect.stringMatching(/not judged\n.*1 more need a full run/s);
  expect(await run('--quick', section)).toEqual({ code: 0, output });
});

it('--limits chooses the sections whose limits need the full size', async () => {
  const sections = [sectionWith(atMost(2, 1)), atFullSize(sectionWith(atMost(2, 1), 'large'))];
  expect(await run('--limits --list', ...sections)).toEqual({ code: 0, output: 'large' });
});

it.each<[string, string, Section]>([
  ['no section', '--limits', sectionWith(atMost(1, 1))],
  ['no figure', '', { name: 'empty', run: async () => ({ title: '', method: '', figures: [] }) }],
])('a benchmark fails if its filters leave %s', async (_, flags, section) => {
  using error = vi.spyOn(console, 'error').mockImplementation(() => {});
  expect(await run(flags, section)).toMatchObject({ code: 1 });
  expect(error).toHaveBeenCalledWith(expect.stringContaining('has measured nothing'));
});
