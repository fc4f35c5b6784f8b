import { choose, findGuards } from './choose.ts';
import type { Tree } from './tree.ts';

/** The lines of `npm run check -- --list <file>`: the file's fast and slow tests, by their reasons. */
export function describeTests(path: string, tree: Tree): string[] {
  const lines = findGuards(path, tree).flatMap(({ reason, tests }) => [
    `  ${reason}:`,
    ...tests.map((test) => `    ${test}`),
  ]);
  const choice = choose(path, tree);
  if (choice.kind === 'everything') {
    lines.push(`  A change of it runs all of \`npm test\`, because ${choice.reason}.`);
  }
  return [path, ...lines];
}
