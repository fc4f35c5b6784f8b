/** `npm run bench -- <name> [arguments]` runs `bench/<name>.ts`. Without a name, it lists them. */
import { globSync } from 'node:fs';
import { basename } from 'node:path';

const names = globSync('bench/*.ts').map((file) => basename(file, '.ts'));
const [name = ''] = process.argv.splice(2, 1);
if (names.includes(name)) await import(`../${name}.ts`);
else {
  console.error(`choose a benchmark: ${names.sort().join(', ')}`);
  process.exitCode = 2;
}
