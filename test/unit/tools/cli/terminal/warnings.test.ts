import { expect, test, vi } from 'vitest';
import { reportWarning } from '../../../../../tools/cli/terminal/report-error.ts';

test("the command line prints Holdfast's warnings, and not those of the SDK", () => {
  using printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  reportWarning({ name: 'NodeDeprecationWarning', message: 'upgrade Node' });
  reportWarning({ name: 'HoldfastWarning', message: 'check the endpoint' });
  expect(printed.mock.calls).toEqual([['holdfast: warning: check the endpoint']]);
});
