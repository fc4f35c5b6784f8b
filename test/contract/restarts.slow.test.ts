/** With `onError`, `lead` and `keep` take another path, so the rules apply to them separately. */
import { describe, test } from 'vitest';
import { loadLibrary } from '../mutation/load.ts';
import { allowWarning } from '../support/stage/warnings.ts';
import { RESTARTING } from './restart-subjects.ts';
import { RULES } from './rules.ts';

const lib = await loadLibrary();

describe.each(Object.entries(RESTARTING))('%s', (_, subject) => {
  for (const [rule, { appliesTo, check }] of Object.entries(RULES)) {
    if (!appliesTo(subject)) continue;
    test(rule, () => {
      allowWarning('HOLDFAST_TABLE_UNREACHABLE');
      return check(lib, subject);
    });
  }
});
