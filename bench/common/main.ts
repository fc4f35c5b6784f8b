/** `npm run bench -- <name> [arguments]` runs `bench/<name>.ts`. Without a name, it lists them. */
import { globSync } from 'node:fs';
import { basename, resolve } from 'node:path';

const names = globSync('bench/*.ts').map((file) => basename(file, '.ts'));
const [, , name = ''] = process.argv;
if (names.includes(name)) {
  // A benchmark starts its workers by running the program of `process.argv` again.
  process.argv.splice(1, 2, resolve('bench', `${name}.ts`));
  await import(`../${name}.ts`);
} else {
  console.error(`choose a benchmark: ${names.sort().join(', ')}`);
  process.exitCode = 2;
}
