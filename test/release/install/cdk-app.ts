/**
 * Follows docs/cdk-app.md as printed, in a real project from `cdk init`. The local stack stands in
 * for the deployment. Each control then makes one mistake, which the page's commands must report.
 */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { startLocalStack } from '../../../lib/local/index.ts';
import { runOrThrow } from '../../support/system/processes.ts';
import { codeBlocks } from '../package/markdown.ts';
import { TARBALL, withCandidate } from './candidate.ts';
import { copyRepository, OFFLINE } from './readme.ts';

const blocks = codeBlocks(readFileSync('docs/cdk-app.md', 'utf8'));
const commands = {
  init: findCommands('cdk init'),
  install: findCommands('npm install'),
  test: findCommands('vitest run'),
  synthesize: findCommands('cdk synth'),
  chooseTable: findCommands('export HOLDFAST_TABLE'),
  publish: findCommands('config set'),
};
/** Undefined once the page installs Holdfast from npm. */
const printedPack = blocks.find(({ code }) => code.includes('npm pack'))?.code;
const needingAccount = [findCommands('cdk deploy'), findCommands('aws lambda invoke')];
// A block for PowerShell only repeats the commands before it.
assert.deepEqual(
  new Set(
    blocks
      .filter(({ language }) => !['typescript', 'powershell'].includes(language))
      .map(({ code }) => code),
  ),
  new Set([...Object.values(commands), ...needingAccount, printedPack].filter(Boolean)),
);

const root = mkdtempSync(join(tmpdir(), 'holdfast-cdk-app-'));
const project = join(root, 'shop');
const steps = [createProject, install, saveFiles, runTests, synthesize, openSales, runControls];
try {
  for (const step of steps) {
    await step();
    console.log(`ok: ${step.name}`);
  }
} finally {
  rmSync(root, { recursive: true, force: true });
}

async function createProject(): Promise<void> {
  // The repository's CDK CLI stands in for the reader's global installation.
  const PATH = [resolve('node_modules/.bin'), process.env.PATH].join(delimiter);
  await shell(commands.init, { cwd: root, env: { PATH } });
}

async function install(): Promise<void> {
  const tarball = process.env.HOLDFAST_PACKAGE;
  if (tarball === undefined) {
    await copyRepository(join(root, 'holdfast'));
    // The copy shares this repository's node_modules, which `npm ci` would empty.
    await shell(printedPack?.replaceAll('npm ci', 'true') ?? 'npm pack ../holdfast');
  } else {
    cpSync(tarball, join(project, TARBALL));
  }
  await shell(withCandidate(commands.install));
}

function saveFiles(): void {
  for (const { code, lead, line } of blocks.filter(({ language }) => language === 'typescript')) {
    const path = /`([^`]+)`:$/.exec(lead)?.[1];
    assert(path, `The text before line ${line} must end with the name of the file.`);
    write(path, code);
  }
}

async function runTests(): Promise<void> {
  const output = await shell(commands.test);
  assert.match(output, /Tests +3 passed \(3\)/); // Vitest
  assert.match(output, /Tests: +1 passed, 1 total/); // Jest
  assert.doesNotMatch(output, /HOLDFAST_/);
}

async function synthesize(): Promise<void> {
  await shell(commands.synthesize);
  const template = readTemplate();
  const table = { Ref: Match.stringLikeRegexp('^Coordination') };
  template.hasOutput('HoldfastTable', { Value: table });
  template.hasOutput('CheckoutFunction', { Value: { Ref: Match.stringLikeRegexp('^Checkout') } });
  const Variables = { HOLDFAST_TABLE: table, DATA_TABLE: Match.anyValue() };
  template.resourcePropertiesCountIs('AWS::Lambda::Function', { Environment: { Variables } }, 2);
  const handledTypes = read('functions/changes.ts').match(/(?<=')[\w.-]+(?=':)/g);
  template.hasResourceProperties('AWS::Events::Rule', {
    EventPattern: {
      'detail-type': handledTypes,
      detail: { name: ['sales', 'workers'], namespace: ['default'] },
    },
    Targets: [{ Arn: { 'Fn::GetAtt': [Match.stringLikeRegexp('^Changes'), 'Arn'] } }],
  });
}

/** Runs the page's last step on the local stack, with the bundle that the CDK would upload. */
async function openSales(): Promise<void> {
  const { Outputs, Resources } = readTemplate().toJSON();
  const asset = Resources[Outputs.CheckoutFunction.Value.Ref].Metadata['aws:asset:path'];
  const event = /--payload '(.*)'/.exec(findCommands('aws lambda invoke'))?.[1];
  write(
    'invoke.cjs',
    `const context = { getRemainingTimeInMillis: () => 30_000 };
    require('./cdk.out/${asset}').handler(${event}, context).then(console.log);`,
  );
  const stack = await startLocalStack({ tables: { data: ['id'] } });
  try {
    const buySeat = () => shell('node invoke.cjs', { env: { ...stack.env, DATA_TABLE: 'data' } });
    const outputs = { ShopStack: { HoldfastTable: stack.env.HOLDFAST_TABLE } };
    write('outputs.json', JSON.stringify(outputs));
    const env = { ...stack.env, HOLDFAST_TABLE: undefined, AWS_LAMBDA_FUNCTION_NAME: undefined };
    const publish = () => shell(commands.chooseTable + commands.publish, { env });
    assert.match(await buySeat(), /^closed\n/);
    await publish();
    assert.match(await buySeat(), /^yours\n/);
    await assert.rejects(publish(), /expected version 0, found 1/);
  } finally {
    await stack.stop();
  }
}

async function runControls(): Promise<void> {
  await assert.rejects(shell('npx vitest run'), /test is not defined/);

  write('test/handlers.test.ts', read('test/handlers.test.mts'));
  await assert.rejects(shell(commands.synthesize), /TS1309/);
  rmSync(join(project, 'test/handlers.test.ts'));

  write('functions/checkout.ts', read('functions/checkout.ts').replace(/tx\.put.*/, ''));
  write('functions/changes.ts', read('functions/changes.ts').replace(/tx\.update.*/, ''));
  await assert.rejects(shell(commands.test), /Tests +3 failed \(3\)/);
  saveFiles();

  await shell('npm pkg set type=module');
  await assert.rejects(shell(commands.synthesize), /TS2835/);
  await assert.rejects(shell('npm test'), /module is not defined/);
}

function findCommands(text: string): string {
  const block = blocks.find(({ language, code }) => language === 'sh' && code.includes(text));
  assert(block, `The page has no commands with: ${text}`);
  return block.code;
}

/** Resolves to the output of a script, or rejects with that output if a command fails. */
async function shell(script: string, { cwd = project, env = {} } = {}): Promise<string> {
  const options = { cwd, env: { ...process.env, ...OFFLINE, NO_COLOR: '1', ...env } };
  const { stdout, stderr } = await runOrThrow('sh', ['-ec', script], options);
  return stdout + stderr;
}

function readTemplate(): Template {
  return Template.fromString(read('cdk.out/ShopStack.template.json'));
}

function read(path: string): string {
  return readFileSync(join(project, path), 'utf8');
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}
