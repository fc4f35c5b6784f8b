import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { confirm } from '../../../../../tools/cli/terminal/result.ts';

test.each([
  ['y\n', true],
  ['yes\n', true],
  ['\n', false],
  ['n\ny\n', false],
  // Ctrl+D
  ['', false],
])('the answer %j to a question is %s', async (typed, isYes) => {
  const terminal = Object.assign(new PassThrough(), { isTTY: true });
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(terminal as never);
  onTestFinished(() => stdin.mockRestore());
  terminal.end(typed);
  expect(await confirm('Sure?')).toBe(isYes);
});
