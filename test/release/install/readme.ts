import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runOrThrow } from '../../support/system/processes.ts';
import { codeBlocks, programs } from '../package/markdown.ts';
import { TARBALL, withCandidate } from './candidate.ts';

/** `.ci/run` begins with the first, and the others need an AWS account. */
const LEFT_OUT = /^(npm ci && |npx cdk (bootstrap|deploy) )/;
/** A line that only creates or enters the project's folder, which this check does by itself. */
const NEW_FOLDER = /^(mkdir|cd) [^&]+(&& cd \S+)?$/;

const readme = readFileSync('README.md', 'utf8');

/**
 * Runs the README's commands and programs as they are printed: with npm, and then with the commands
 * for pnpm from the manual's page on installing. If the README packs no tarball, `tarball` stands in
 * for the package on npm.
 */
export async function followReadme(
  root: string,
  tarball: string,
  variables: NodeJS.ProcessEnv,
): Promise<void> {
  const { pack, steps } = scriptsOf(readme);
  const [byNpm, ...laterSteps] = steps;
  const manual = scriptsOf(readFileSync('docs/start/install.md', 'utf8'));
  const [manualsNpm, byPnpm] = manual.steps;
  if (!byPnpm?.startsWith('pnpm')) {
    throw new Error('The commands are not in the order that this check expects.');
  }
  if (manual.pack !== pack || manualsNpm !== byNpm) {
    throw new Error('docs/start/install.md and the README install with different commands.');
  }
  const env = { ...variables, ...OFFLINE };
  const shell = (cwd: string, script: string) => runOrThrow('sh', ['-ec', script], { cwd, env });

  const [npmProject, pnpmProject] = [join(root, 'photos'), join(root, 'photos-by-pnpm')];
  if (pack === undefined) cpSync(tarball, join(npmProject, TARBALL));
  else await shell(await copyRepository(join(root, 'clone')), pack);
  writePrograms(npmProject);
  cpSync(npmProject, pnpmProject, { recursive: true });

  const rest = laterSteps.join('\n');
  for (const [folder, script] of [
    [npmProject, `${byNpm}\n${rest}`],
    [pnpmProject, `${byPnpm}\n${rest.replaceAll('npx ', 'pnpm exec ')}`],
  ] as const) {
    const { stdout } = await shell(folder, withCandidate(script));
    const missing = EXPECTED.filter((pattern) => !pattern.test(stdout));
    if (missing.length > 0) throw new Error(`${missing.join(', ')} is not in:\n${stdout}`);
  }
}

/** Returns a page's script that packs the tarball, if any, and those that run in the project. */
function scriptsOf(page: string): { pack: string | undefined; steps: string[] } {
  const scripts = codeBlocks(page)
    .filter(({ language }) => language === 'sh')
    .map(({ code }) => code);
  const pack = scripts.find((script) => script.includes('npm pack'));
  const steps = scripts
    .filter((script) => script !== pack)
    .map((script) =>
      script.split('\n').filter((line) => !LEFT_OUT.test(line) && !NEW_FOLDER.test(line)),
    )
    .map((lines) => lines.join('\n'));
  return { pack, steps: steps.filter((script) => script.trim() !== '') };
}

/** The test's count, and the synthesized table. */
const EXPECTED = [/pass 1\n/, /AWS::DynamoDB::(Global)?Table/];

/** Keeps the CDK from asking any server for an account, notices, or its newest version. */
export const OFFLINE = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  CDK_DISABLE_CLI_TELEMETRY: 'true',
  CDK_DISABLE_VERSION_CHECK: 'true',
  CDK_LOOKUPS: 'false',
  CDK_NOTICES: 'false',
  npm_config_prefer_offline: 'true',
};

/** The files of the working tree, after `npm ci`. */
export async function copyRepository(folder: string): Promise<string> {
  const { stdout } = await runOrThrow('git', ['ls-files', '-z', '-co', '--exclude-standard']);
  mkdirSync(folder);
  for (const file of stdout.split('\0').filter((path) => existsSync(path))) {
    cpSync(file, join(folder, file));
  }
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'), 'junction');
  return folder;
}

function writePrograms(folder: string): void {
  const texts = programs(readme).map(({ text }) => text);
  const [handler, stack] = [texts[0], texts.at(-1)];
  const test = codeBlocks(readme).find(({ language }) => language === 'javascript')?.code;
  const files = {
    'resize.ts': handler,
    'resize.test.mjs': test,
    'stack.mjs': stack,
    'cdk.json': '{ "notices": false }',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text ?? '');
}
