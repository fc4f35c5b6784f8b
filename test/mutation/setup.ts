import { afterEach } from 'vitest';
import { loadedBugs } from './coverage.ts';

// Puts the planted bugs that a test ran with into the report, for `.ci/checks/planted`.
afterEach(({ task }) => {
  if (loadedBugs.size > 0) Object.assign(task.meta, { planted: [...loadedBugs] });
  loadedBugs.clear();
});
