import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BUNDLED } from '../../../scripts/build-library.mjs';
import { runOrThrow } from '../../support/system/processes.ts';
import { type Consumer, installPackage } from './consumer.ts';
import { describeDeclarations } from './declarations-cases.ts';
import { describeAnnoyances, describeExamples, describeOutputs } from './examples-cases.ts';
import { brokenLinks, readIfAny } from './markdown.ts';
import { describeSchemaLibraries } from './schema-libraries-cases.ts';
import { describeShopSettings } from './shop-settings-cases.ts';

/**
 * A guard against an accidental import: see contributing/decisions/core-size.md. For comparison,
 * the parts of the AWS SDK that a program on DynamoDB needs are 158 KB by the same measure.
 */
const CORE_GZIP_BYTES_MAX = 67_500;

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as {
  readonly bin: { readonly holdfast: string };
  readonly peerDependencies: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, unknown>>;
};
const modules = Object.keys(manifest.exports)
  .filter((path) => path !== './package.json')
  .map((path) => path.replace('.', 'holdfast'));

const PACKED = [
  /^dist\/(package\.json|chunks\/[\w-]+\.m?js)$/,
  /^dist\/(lib|functions|infra)\/(.+\.d\.ts|(([\w-]+\/)*index|api\/[\w-]+)\.m?js)$/,
  /^dist\/lib\/cli\/[\w-]+\.mjs$/,
  /^dist\/console\/(index\.html|icon\.svg|page\.(css|js))$/,
  /^dist\/handlers\/\w+\/handler\.mjs$/,
  /^templates\/(README\.md|\w+\.json|terraform\/main\.tf)$/,
  /^(package\.json|llms\.txt|LICENSE|NOTICE|(README|CHANGELOG)\.md)$/,
  /^docs\/(?!api\/|site\/).*\.md$/,
  /^docs\/images\/[\w-]+\.(png|svg)$/,
  /^examples\/recipes\/[\w-]+\.md$/,
  /^examples\/serverless\/(README\.md|(cdk|package|tsconfig)\.json|((src|test)\/)?[\w.-]+\.ts)$/,
];

/** Loads a library of 160 MB, which `test/stack/synthesis` does once, and once is enough for a test run. */
const HEAVY = 'holdfast/infra';
const light = modules.filter((name) => name !== HEAVY);

describe('the package', () => {
  let consumer: Consumer;

  // In a job of its own, this also builds the package, while other tests use the cores.
  beforeAll(async () => {
    consumer = await installPackage();
  }, 240_000);

  afterAll(() => consumer?.remove());

  it('holds the library and its papers, nothing else', () => {
    const others = consumer.packedFiles.filter(
      (path) => !PACKED.some((pattern) => pattern.test(path)),
    );
    expect(others).toEqual([]);
    expect(consumer.packedFiles).toContain('LICENSE');
  });

  it('has a manual whose links work where it is installed', () => {
    const read = (path: string) => readIfAny(join(consumer.packageFolder, path));
    const pages = consumer.packedFiles.filter((path) => /\.(md|txt)$/.test(path));
    expect(pages).toContain('docs/features/locks.md');
    expect(pages.flatMap((path) => brokenLinks(path, read(path) ?? '', read))).toEqual([]);
  });

  it('carries the licenses of the packages that it contains', () => {
    for (const name of BUNDLED) {
      const file = readdirSync(`node_modules/${name}`).find((each) => each.startsWith('LICENSE'));
      const license = readFileSync(`node_modules/${name}/${file}`, 'utf8').replaceAll('\r', '');
      expect(readFileSync(join(consumer.packageFolder, 'NOTICE'), 'utf8')).toContain(license);
    }
  });

  it('has types and both formats under each of its names', () => {
    const { './package.json': _, ...entries } = manifest.exports;
    for (const target of Object.values(entries)) {
      const { default: path } = target as { readonly default: string };
      const [types, module] = ['.d.ts', '.mjs'].map((end) => path.replace(/\.js$/, end));
      // Without `module`, a bundle gets a second copy of what its other entries share.
      expect(target).toEqual({ types, module, default: path });
    }
  });

  it('is the same library for `import` and `require`, by each of its names', async () => {
    const program = `
      import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      for (const name of ${JSON.stringify(light)}) {
        const [imported, required] = [await import(name), require(name)];
        const shared = Object.keys(required).filter((key) => imported[key] === required[key]);
        console.log(name, shared.length > 0 && shared.length === Object.keys(required).length);
      }`;
    const expected = light.map((name) => `${name} true\n`).join('');
    expect(await consumer.run(program)).toBe(expected);
  });

  it('names its command as npm 12 demands, without a leading ./', () => {
    expect(consumer.packedFiles).toContain(manifest.bin.holdfast);
  });

  it('names its command as npm records it, so that `npm publish` corrects nothing', () => {
    const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
    expect(manifest.bin).toEqual(packages[''].bin);
  });

  it('has a command line that needs nothing else', async () => {
    const program = join(consumer.packageFolder, manifest.bin.holdfast);
    const { stdout } = await runOrThrow(process.execPath, [program, 'table', '--help']);
    expect(stdout).toContain('create the table');
  });

  it('keeps its inner files to itself', async () => {
    await expect(consumer.run("await import('holdfast/dist/lib/index.js')")).rejects.toThrow(
      'ERR_PACKAGE_PATH_NOT_EXPORTED',
    );
  });

  it('has types for each of its names, also where libraries are checked against ES2020', async () => {
    const imports = light.map((name, index) => `import * as module${index} from '${name}';`);
    const uses = light.map((_, index) => `void module${index};`);
    const files = { 'all.mts': [...imports, ...uses].join('\n') };
    const errors = await consumer.compile(files, ['--lib', 'es2020']);
    // OpenFeature's own declarations don't compile with the types of Node 26.
    expect(errors.filter((line) => !/^ |@openfeature\/server-sdk\/dist/.test(line))).toEqual([]);
  });

  it('has types that object to misuse', async () => {
    const misuse = "import { Holdfast } from 'holdfast';\nnew Holdfast({ table: 7 });";
    const errors = await consumer.compile({ 'misuse.mts': misuse });
    expect(errors).toEqual([expect.stringMatching(/^misuse\.mts\(2,\d+\): error TS2322/)]);
  });

  it('costs a cold start little, and loads nothing but the AWS SDK, on demand', async () => {
    const { outputFiles, metafile } = await build({
      entryPoints: [join(consumer.packageFolder, 'dist/lib/index.mjs')],
      bundle: true,
      minify: true,
      platform: 'node',
      format: 'esm',
      packages: 'external',
      metafile: true,
      write: false,
    });
    const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
    const foreign = imports
      .filter(({ path, external }) => external && !path.startsWith('node:'))
      .map(({ path, kind }) => `${kind} of ${path}`);
    expect(new Set(foreign)).toEqual(new Set(['dynamic-import of @aws-sdk/client-dynamodb']));

    // One file, as the README builds it, so what is imported on demand counts too.
    const bundle = Buffer.concat(outputFiles.map(({ contents }) => contents));
    // Queries and transactions come only with the features that send them.
    expect(bundle.toString()).not.toMatch(/KeyConditionExpression|TransactItems/);
    const bytes = gzipSync(bundle, { level: 9 }).length;
    console.log(`The core is ${bytes} bytes, minified and gzipped, without the AWS SDK.`);
    expect(bytes).toBeGreaterThan(1_000);
    expect(bytes).toBeLessThanOrEqual(CORE_GZIP_BYTES_MAX);
  });

  it('imports node:http, which loads undici, only for the local table', async () => {
    const importers: string[] = [];
    for (const name of light) {
      const { metafile } = await build({
        stdin: { contents: `export * from '${name}';`, resolveDir: consumer.folder },
        bundle: true,
        platform: 'node',
        format: 'esm',
        external: Object.keys(manifest.peerDependencies),
        metafile: true,
        write: false,
      });
      const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
      const eager = imports.filter(({ kind }) => kind === 'import-statement');
      if (eager.some(({ path }) => /^(node:)?http$/.test(path))) importers.push(name);
    }
    expect(importers).toEqual(['holdfast/local']);
  });

  async function bundleOf(name: string, entry: string) {
    const stdin = { contents: `export { ${name} } from '${entry}';`, resolveDir: consumer.folder };
    const external = ['@aws-sdk/*'];
    const options = { stdin, external, bundle: true, platform: 'node', write: false } as const;
    const { outputFiles } = await build(options);
    return outputFiles[0]?.text;
  }

  it("adds none of the table's statements to a subscriber that only reads its events", async () => {
    const bundle = await bundleOf('onChanges', 'holdfast/functions');
    expect(bundle).toContain('refreshOthers');
    expect(bundle).not.toContain('attribute_not_exists');
  });

  it.each([
    ['typedTable', 'the table that is keyed by', 'transactions', 'holdfast/transaction'],
    ['onceControl', 'no run is on record', 'once', 'holdfast/once'],
  ])('adds %s only to a program that imports it', async (optional, itsText, usual, entry) => {
    expect(await bundleOf(optional, entry)).toContain(itsText);
    expect(await bundleOf(usual, entry)).not.toContain(itsText);
  });

  it('adds a query to a program with once, but neither batches nor transactions', async () => {
    const bundle = await bundleOf('once', 'holdfast/once');
    expect(bundle).toContain('KeyConditionExpression');
    expect(bundle).not.toMatch(/RequestItems|TransactItems/);
  });

  describeDeclarations(() => consumer);
  describeSchemaLibraries(() => consumer);
  describeExamples(() => consumer);
  describeShopSettings(() => consumer);
  describeAnnoyances(() => consumer);
  describeOutputs(() => consumer);
});
