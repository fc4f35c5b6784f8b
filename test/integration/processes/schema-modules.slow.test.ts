/** The schema check with its real process, in the kinds of project that users have. */
import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { readSection } from '../../recipes/section.ts';
import { codeBlocks } from '../../release/package/markdown.ts';
import { resultOf } from '../../support/system/processes.ts';
import { type Files, makeProject } from '../../support/system/project-folder.ts';
import { type BuiltCommand, startBuiltCommand } from './support/built-command.ts';

let command: BuiltCommand;

beforeAll(async () => {
  command = await startBuiltCommand();
  return () => command.close();
});

const ZOD = "import { z } from 'zod';";
const LIMITS = '{ limits: z.object({ uploads: z.number().min(1) }) }';
const ESM = { type: 'module' };
const TYPED = ['zod', 'esbuild'];

function withModule(schemas: string, source: string, fields: object = {}): Files {
  return { 'package.json': { ...fields, holdfast: { schemas } }, [schemas]: source };
}

/** Runs `config update` on a document of five uploads, and adds what is stored afterwards. */
async function update(cwd: string, ...words: readonly string[]) {
  const limits = config(command.holdfast, 'limits');
  await limits.publish({ uploads: 5 });
  const result = await resultOf(command.start(['config', 'update', 'limits', ...words], cwd));
  return { ...result, stored: (await limits.get({ maxAgeMs: 0 })).value };
}

const refused = (text: string) => ({
  code: 1,
  stderr: expect.stringContaining(text),
  stored: { uploads: 5 },
});
const warned = (text: string) => ({
  code: 0,
  stderr: expect.stringContaining(text),
  stored: { uploads: 0 },
});
const REFUSED = refused('nothing was published: uploads: ');

describe('a wrong value is refused by a module', () => {
  it.each<[string, Files, string[]]>([
    ['of ES JavaScript', withModule('s.js', `${ZOD} export default ${LIMITS}`, ESM), ['zod']],
    [
      'of CommonJS',
      withModule('s.js', `const { z } = require('zod'); module.exports = ${LIMITS}`),
      ['zod'],
    ],
    [
      'that tsc has compiled',
      withModule(
        'dist/s.js',
        `const { z } = require('zod'); exports.__esModule = true; exports.default = ${LIMITS}`,
      ),
      ['zod'],
    ],
    ['with `export =`', withModule('s.cts', `${ZOD} export = ${LIMITS}`, ESM), TYPED],
    [
      'with a top-level await',
      withModule('s.ts', `const { z } = await import('zod'); export default ${LIMITS}`),
      TYPED,
    ],
    [
      'that makes its own require',
      withModule(
        's.mts',
        `import { createRequire } from 'node:module';
        const require = createRequire(import.meta.url), { z } = require('zod');
        export default ${LIMITS}`,
      ),
      TYPED,
    ],
    [
      'that imports ArkType into CommonJS',
      withModule(
        's.ts',
        "import { type } from 'arktype'; export default { limits: type({ uploads: 'number > 0' }) }",
      ),
      ['arktype', 'esbuild'],
    ],
    [
      "that imports a name which Node can't find in a CommonJS package",
      {
        ...withModule('s.ts', `${ZOD} import { same } from 'old'; export default same(${LIMITS})`),
        'node_modules/old/index.js': 'Object.assign(module.exports, { same: (value) => value });',
      },
      TYPED,
    ],
    [
      'whose import has an old build beside its source',
      {
        ...withModule('s.ts', "export { default } from './all.js';"),
        'all.ts': `${ZOD} export default ${LIMITS}`,
        'all.js': `${ZOD} export default { limits: z.any() }`,
      },
      TYPED,
    ],
    [
      'that imports the JavaScript of its own name',
      {
        ...withModule('s.ts', "export { default } from './s.js';"),
        's.js': `${ZOD} export default ${LIMITS}`,
      },
      TYPED,
    ],
    [
      'whose ES workspace imports the default of an ES package into CommonJS',
      {
        ...withModule('s.ts', "export { default } from './shared/index.js';"),
        'shared/package.json': ESM,
        'shared/index.js': `${ZOD} import same from 'new'; export default same(${LIMITS})`,
        'node_modules/new/package.json': { ...ESM, main: 'index.js' },
        'node_modules/new/index.js': 'export default (value) => value;',
      },
      TYPED,
    ],
    [
      'that resolves a file, and a package that only an import finds',
      {
        ...withModule(
          's.ts',
          `${ZOD} import { readFileSync } from 'node:fs';
          for (const name of ['./package.json', 'new']) readFileSync(new URL(import.meta.resolve(name)));
          export default ${LIMITS}`,
          ESM,
        ),
        'node_modules/new/package.json': { exports: { import: './index.mjs' } },
        'node_modules/new/index.mjs': '',
      },
      TYPED,
    ],
  ])('%s', async (_, files, packages) => {
    expect(await update(makeProject(files, packages), 'uploads=0')).toMatchObject(REFUSED);
  });

  it.each(['module', 'commonjs'])('in a monorepo of the type %s', async (type) => {
    const root = makeProject(
      {
        ...withModule('src/s.ts', "export { default } from '@/all.js';", { type }),
        'tsconfig.json': { compilerOptions: { paths: { '@/*': ['./src/*'] } } },
        'src/all.ts': "import { limits } from 'shared'; export default { limits };",
        'shared/package.json': { main: 'index.ts' },
        'shared/index.ts': `import * as v from 'valibot'; import { readFileSync } from 'fs';
        enum Names { Least = 'least.txt' }
        const files = [__dirname + '/' + Names.Least, new URL(Names.Least, import.meta.url)];
        const [least] = files.map((file) => Number(readFileSync(file)));
        export const limits = v.object({ uploads: v.pipe(v.number(), v.minValue(least)) });`,
        'shared/least.txt': '1',
        'ops/package.json': {},
      },
      ['valibot', 'esbuild'],
    );
    symlinkSync('../shared', join(root, 'node_modules/shared'));
    expect(await update(join(root, 'ops'), 'uploads=0')).toMatchObject(REFUSED);
    expect(readdirSync(join(root, 'src'))).toEqual(['all.ts', 's.ts']);
  });

  it('of the reference, unless the check is turned off', async () => {
    const blocks = codeBlocks(
      readSection('docs/operating/change-configuration.md#Check changes against your schema'),
    );
    const [manifest = '', source = ''] = blocks.map(({ code }) => code);
    const root = makeProject({ 'package.json': manifest, 'src/schemas.ts': source }, TYPED);
    expect(await update(root, 'uploads=0')).toMatchObject(REFUSED);
    expect((await update(root, 'payouts=false')).stored).toEqual({ uploads: 5, payouts: false });
    expect(await update(root, 'uploads=0', '--no-schema')).toMatchObject({
      code: 0,
      stored: { uploads: 0 },
    });
  });

  it.each([
    ['at once', '(n) => { while (n === 0); return true; }', 5],
    ['after an await', 'async (n) => { await 0; while (n === 0); return true; }', 15],
  ])('whose schema loops on it %s', async (_, check, seconds) => {
    const source = `${ZOD} export default { limits: z.object({ uploads: z.number().refine(${check}) }) }`;
    const root = makeProject(withModule('s.mjs', source), ['zod']);
    expect(await update(root, 'uploads=0')).toMatchObject(refused(`more than ${seconds} seconds`));
  });
});

describe('a change gets through with a warning if the module', () => {
  it.each<[string, Files, string, string[]?]>([
    [
      'is missing',
      { 'package.json': { holdfast: { schemas: 's.js' } } },
      's.js: there is no such file',
    ],
    [
      'exits',
      withModule('s.js', "console.error('Missing:\\n  DB_URL'); process.exit(1)"),
      'exits with 1: Missing: DB_URL',
    ],
    ['never loads', withModule('s.mjs', 'await new Promise(() => {})'), 'more than 15 seconds'],
    ['needs esbuild', withModule('s.ts', "import './a';", ESM), 'npm install --save-dev esbuild'],
    ['has a syntax error', withModule('s.ts', '\nexport default {;'), 's.ts:2:', TYPED],
    ['lacks a package', withModule('s.ts', "import 'absent';"), '"absent"', TYPED],
    ['has no default export', withModule('s.mjs', 'export const a = 1'), 'its default export'],
    ['lacks the document', withModule('s.mjs', 'export default {}'), 'no schema for limits'],
  ])('%s', async (_, files, cause, packages = []) => {
    expect(await update(makeProject(files, packages), 'uploads=0')).toMatchObject(warned(cause));
  });

  it.each([
    ['throws', "throw new Error('no\\u001b URL')", 'no\\u001b URL'],
    [
      'is ahead of the fleet',
      'export default { limits: z.object({ region: z.string() }) }',
      'region',
    ],
    [
      'has a schema that always fails',
      "export default { limits: z.any().refine(async () => { throw new Error('no database'); }) }",
      'no database',
    ],
  ])('%s, which fails a dry run', async (_, source, cause) => {
    const root = makeProject(withModule('s.mjs', ZOD + source), ['zod']);
    expect(await update(root, 'uploads=0')).toMatchObject(warned(cause));
    expect(await update(root, 'uploads=0', '--dry-run')).toMatchObject(refused(cause));
  });
});

it("a module's output, timers, messages, and late errors don't reach the command", async () => {
  const source = `${ZOD} console.log('out'); console.error('error'); setInterval(() => {}, 100);
    process.send('ready'); process.env.HOLDFAST_NAMESPACE = 'other'; Promise.reject(new Error());
    await new Promise((resolve) => setTimeout(resolve)); export default ${LIMITS}`;
  const root = makeProject(withModule('s.mjs', source), ['zod']);
  const { stdout, ...rest } = await update(root, 'uploads=6', '--json');
  expect(rest).toEqual({ code: 0, stderr: '', stored: { uploads: 6 } });
  expect(JSON.parse(stdout)).toHaveProperty('version');
});
