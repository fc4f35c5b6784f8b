import { expect, test } from 'vitest';
import { CopyFilter } from '../../../../../tools/cli/processes/signals.ts';

test.each<[string, number, number[], number[]]>([
  ['a keypress and the copy from npm', 1, [0, 150], [0]],
  ['a keypress under a script that calls npx', 2, [0, 80, 160], [0]],
  ['two quick keypresses, each with its copy', 1, [0, 5, 200, 205], [0, 200]],
  ['a second keypress after a copy that the kernel has merged', 1, [0, 450, 455], [0, 450]],
  ['two quick keypresses without npm', 0, [0, 100], [0, 100]],
  ['a signal to the process and then to its group', 0, [0, 1], [0]],
  ['a key that is held down', 0, [0, 30, 60, 90, 120], [0, 60, 120]],
])('copies of signals are dropped: %s', (_, forwarders, arrivalsMs, passedMs) => {
  const filter = new CopyFilter(forwarders);
  expect(arrivalsMs.filter((atMs) => !filter.isCopy(atMs))).toEqual(passedMs);
});
