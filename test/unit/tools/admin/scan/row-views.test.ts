import { expect, test } from 'vitest';
import { encodeItem } from '../../../../../lib/core/table/codec.ts';
import { groupView, labeledMemberRowOf } from '../../../../../tools/admin/scan/row-views.ts';

const NOW = 60_000;
const member = { generation: 1, version: 1, state: 'active', weight: 1, meta: {} };
const STATES = {
  living: { member, expiresAt: NOW + 1 },
  lapsed: { member, expiresAt: 9 },
  removed: { expiresAt: 5, endedAt: 6 },
  // The heartbeat of a member that is out goes on, for the locks of its process.
  out: { expiresAt: NOW + 1, 'drop:membership': 7 },
};

test.each([
  [['removed'], [], ['process-0']],
  [['removed', 'living'], ['process-1'], []],
  [['lapsed', 'living'], ['process-1'], []],
  [['removed', 'removed'], [], ['process-1']],
  [['removed', 'lapsed'], [], ['process-1']],
  [['removed', 'out'], [], []],
  [['out', 'removed'], [], ['process-1']],
] as const)('an id with the incarnations %j has at most one line', (states, living, dead) => {
  const rows = states.map((state, index) => {
    const row = { sk: `member#a#${index}`, sequenceBase: 1_000 * index, label: `process-${index}` };
    return labeledMemberRowOf(encodeItem({ ...row, ...STATES[state] }));
  });
  const labeled = (labels: readonly string[]) => labels.map((label) => ({ id: 'a', label }));
  expect(groupView('resizers', rows.toReversed(), NOW)).toMatchObject({
    members: labeled(living),
    dead: labeled(dead),
  });
});
