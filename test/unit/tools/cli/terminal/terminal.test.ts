import { expect, test } from 'vitest';
import { TestTerminal } from '../../../../support/system/command-line.ts';

test.each([
  ['y\n', true],
  ['yes\n', true],
  ['\n', false],
  ['n\ny\n', false],
  // Ctrl+D
  ['', false],
])('the answer %j to a question is %s', async (typed, isYes) => {
  const terminal = new TestTerminal({ isTTY: true });
  terminal.stdin.end(typed);
  expect(await terminal.confirm('Sure?')).toBe(isYes);
});

test('a percent sign is printed as it is', () => {
  const terminal = new TestTerminal();
  terminal.print('100%% %s');
  terminal.inform('%d%%');
  expect(terminal.written).toEqual({ stdout: '100%% %s\n', stderr: 'holdfast: %d%%\n' });
});
