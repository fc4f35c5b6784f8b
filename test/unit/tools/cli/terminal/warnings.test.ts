import { expect, test } from 'vitest';
import { reportWarning } from '../../../../../tools/cli/terminal/report-error.ts';
import { TestTerminal } from '../../../../support/system/command-line.ts';

test("the command line prints Holdfast's warnings, and not those of the SDK", () => {
  const terminal = new TestTerminal();
  reportWarning(terminal, { name: 'NodeDeprecationWarning', message: 'upgrade Node' });
  reportWarning(terminal, { name: 'HoldfastWarning', message: 'check the endpoint' });
  expect(terminal.takeErrors()).toEqual(['holdfast: warning: check the endpoint']);
});
