import { execFileSync, spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { commandOf, findRows, ROWS } from './deserved.ts';

const FILES = execFileSync('git', ['ls-files'], { encoding: 'utf8' }).split('\n');

describe('the checks that a change deserves', () => {
  it('are parts that .ci/release accepts', () => {
    // It refuses an unknown part before it comes to `--list`, which runs nothing.
    const statusOf = (parts: string[]) => spawnSync('.ci/release', [...parts, '--list']).status;
    expect(statusOf([...new Set(ROWS.flatMap(({ parts }) => parts))])).toBe(0);
    expect(statusOf(['no-such-part'])).toBe(2);
  });

  it('are slow tests that exist', () => {
    const slow = FILES.filter((path) => path.endsWith('.slow.test.ts'));
    const filters = ROWS.flatMap(({ slowTests = [] }) => slowTests);
    expect(filters).not.toEqual([]);
    expect(filters.filter((filter) => !slow.some((path) => path.includes(filter)))).toEqual([]);
  });

  it('each apply to a file that exists', () => {
    expect(findRows(FILES).certain).toEqual(ROWS);
  });

  it.each([
    ['lib/transaction/draft/draft.ts', ['.ci/release transactions']],
    ['lib/naming/rows.ts', ['.ci/release slow proof', '.ci/release compatibility']],
    [
      'tools/cli/commands/inspect/show.ts',
      ['.ci/release tools && npm run test:slow -- integration/processes'],
    ],
    ['lib/local/engine/wire.ts', ['npm run test:slow -- conformance twin-engines']],
    ['test/unit/naming/ids.test.ts', []],
  ])('are for %s: %j', (path, commands) => {
    expect(findRows([path]).certain.map(commandOf)).toEqual(commands);
  });

  it("include what a path can't tell, for the author to judge", () => {
    const { possible } = findRows(['lib/transaction/draft/draft.ts']);
    expect(possible.map(commandOf)).toContain('.ci/release compatibility');
    expect(findRows(['docs/features/locks.md']).possible).toEqual([]);
  });
});
