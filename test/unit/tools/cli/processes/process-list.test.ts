import { expect, test } from 'vitest';
import { parsePsLine, parseStat } from '../../../../../tools/cli/processes/process-list.ts';

function stat(name: string, state: string, ignored: number, caught = 0): string {
  const between = '0 -1 4194304 91 0 0 0 0 0 0 0 20 0 1 0 355 2990080 228 9 1 2 3 0 0 0 0';
  return `41 (${name}) ${state} 40 39 38 ${between} ${ignored} ${caught} 1 0 0 17 1\n`;
}

test.each(['sleep', 'npm run (a) b', 'a) Z 1\nb'])(
  'reads the stat of a process named %j',
  (name) => {
    const ids = { pid: 41, parent: 40, group: 39, session: 38 };
    expect(parseStat(stat(name, 'S', 4))).toMatchObject({ ...ids, name, hearsInterrupt: true });
    expect(parseStat(stat(name, 'S', 6))).toMatchObject({ ...ids, name, hearsInterrupt: false });
  },
);

test.each([
  ['   41    40    41 S+   /opt/my tools/bin/gtimeout', 'gtimeout', undefined],
  ['41 40 41 SNs  -zsh  ', '-zsh', 41],
])('reads the line %j of ps', (line, name, session) => {
  expect(parsePsLine(line)).toMatchObject({ pid: 41, parent: 40, group: 41, name, session });
});

test("tells a trap on SIGTERM from bash's trap on EXIT", () => {
  const masks = [0x1_0002, 0x1_4002, 0x4381_7efb];
  const traps = masks.map((caught) => parseStat(stat('bash', 'S', 4, caught))?.trapsTerminate);
  expect(traps).toEqual([false, true, false]);
});

test('leaves out processes that have ended', () => {
  for (const text of ['', stat('sh', 'Z', 0)]) expect(parseStat(text)).toBeUndefined();
  for (const line of ['', '41 40 39 Z+ <defunct>']) expect(parsePsLine(line)).toBeUndefined();
});
