import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const REFUSED = [
  "console.log('text');",
  "process.stdout.write('text');",
  "process.stderr.write('text');",
  'process.stdin.resume();',
  'export const { stdout } = process;',
  "export { stdout } from 'node:process';",
  'export const editor = process.env.EDITOR;',
];
const ALLOWED = ["terminal.stdout.write('text');", 'export const id = process.pid;'];

test('Biome refuses a command that uses the global streams or the global environment', () => {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-terminal-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of ['biome.json', 'test/release/source-rules/layers.jsonc']) {
    cpSync(file, join(root, file));
  }
  const folder = join(root, 'tools/cli/commands/holds');
  mkdirSync(folder, { recursive: true });
  const lines = [...REFUSED, ...ALLOWED];
  for (const [index, line] of lines.entries()) {
    writeFileSync(join(folder, `planted-${index}.ts`), line);
  }
  const biome = resolve('node_modules/@biomejs/biome/bin/biome');
  const words = [
    biome,
    'lint',
    '--vcs-enabled=false',
    '--reporter=github',
    '--diagnostic-level=error',
  ];
  const { stdout } = spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
  expect(lines.filter((_, index) => stdout.includes(`planted-${index}.ts`))).toEqual(REFUSED);
});
