/** Turns printed text into the bundle of a Lambda function. */
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { parseSync } from 'rolldown/utils';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';
import { type Place, readBlock } from '../blocks.ts';
import { nameOf } from '../load.ts';

/**
 * Returns the imports and named declarations of a block, without the statements that demonstrate them.
 *
 * @param standIns expressions that replace the block's declarations of the same names
 */
export function readDeclarations(
  place: Place,
  standIns: Readonly<Record<string, string>> = {},
): string {
  const text = readBlock(place);
  const statements = parseSync('block.ts', text)
    .program.body.map(({ start, end }) => text.slice(start, end))
    .filter((statement) => statement.startsWith('import ') || nameOf(statement) !== undefined);
  for (const [name, expression] of Object.entries(standIns)) {
    const index = statements.findIndex((statement) => nameOf(statement) === name);
    if (index < 0) throw new Error(`the block of ${place.path} doesn't declare ${name}`);
    statements[index] = `const ${name} = ${expression};`;
  }
  return statements.join('\n');
}

/** Bundles a module of `folder` with today's library. The file lasts until the end of the test. */
export async function bundle(contents: string, folder = '.'): Promise<string> {
  const output = temporaryFolder();
  const outfile = join(output, 'handler.cjs');
  await build({
    stdin: { contents, loader: 'ts', resolveDir: resolve(folder) },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    tsconfig: 'tsconfig.json',
    // Each run has cold starts, so the bundle has only the parts of the SDK that it uses.
    mainFields: ['module', 'main'],
    minify: true,
  });
  return outfile;
}
