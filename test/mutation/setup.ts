import { afterEach } from 'vitest';
import { foundBugs } from './coverage.ts';
import { crashes } from './crashes.ts';

// Puts the planted bugs that a test has found into the report, for `.ci/checks/planted`.
afterEach(({ task }) => {
  if (foundBugs.size > 0) Object.assign(task.meta, { planted: [...foundBugs] });
  foundBugs.clear();
  crashes.clear();
});
