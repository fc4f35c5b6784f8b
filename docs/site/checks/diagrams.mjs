import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Window } from 'happy-dom';
import { ROOT } from '../imports.mjs';

const DIAGRAM = /^ *```mermaid\n(.*?)^ *```/gms;
const BROKEN = '```mermaid\nsequenceDiagram\n  A->>\n```\n';

/**
 * Throws if a diagram in any page of the repository doesn't parse. Only a reader's browser draws the
 * diagrams, so the build itself would not notice.
 */
export async function checkDiagrams() {
  // Mermaid sanitizes labels while it parses, for which it needs a DOM when it loads.
  const window = new Window();
  Reflect.set(globalThis, 'window', window);
  const { default: mermaid } = await import('mermaid');
  try {
    if ((await problemsOf(mermaid, 'control', BROKEN)).length === 0) {
      throw new Error('The check of diagrams accepts a broken one.');
    }
    const problems = [];
    for (const path of listPages()) {
      problems.push(...(await problemsOf(mermaid, path, readFileSync(join(ROOT, path), 'utf8'))));
    }
    if (problems.length > 0) throw new Error(`Diagrams don't parse:\n${problems.join('\n\n')}`);
  } finally {
    await window.happyDOM.close();
    Reflect.deleteProperty(globalThis, 'window');
  }
}

/**
 * @param {import('mermaid').Mermaid} mermaid
 * @param {string} path
 * @param {string} page
 */
async function problemsOf(mermaid, path, page) {
  /** @type {string[]} */
  const problems = [];
  for (const { 1: diagram = '', index } of page.matchAll(DIAGRAM)) {
    const line = page.slice(0, index).split('\n').length;
    await mermaid
      .parse(diagram)
      .catch(({ message }) => problems.push(`${path}:${line}: ${message}`));
  }
  return problems;
}

function listPages() {
  const files = execFileSync('git', ['ls-files', '-z', '-co', '--exclude-standard', '*.md'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  return files.split('\0').filter((path) => path !== '' && existsSync(join(ROOT, path)));
}
