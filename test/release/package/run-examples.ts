import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { transform } from 'esbuild';
import { Holdfast } from '../../../lib/index.ts';
import { type LocalTable, startLocalTable } from '../../../lib/local/index.ts';
import { forkProgram } from '../../support/system/processes.ts';
import type { Consumer } from './consumer.ts';
import { type Program, programs } from './markdown.ts';

/** Half of `closeTimeoutMs`, which is what a hold that was left open costs. */
const PATIENCE_MS = 5_000;

export interface Example extends Program {
  /** Where it is, as a file name. */
  readonly name: string;
}

/** A Lambda function differs from other programs by its environment. */
const isFunction = ({ text }: Example) => text.includes('export const handler');
/** Loading the CDK would keep the others from responding in time. */
const isStack = ({ text }: Example) => text.includes("from 'aws-cdk-lib'");

/** The examples of one group run in one process. */
export const GROUPS = {
  functions: isFunction,
  stacks: isStack,
  others: (example: Example) => !isFunction(example) && !isStack(example),
};

/** The programs of a page, of today or of the release in the folder `root`. */
export function examplesOf(page: string, root = '.'): Example[] {
  return programs(readFileSync(join(root, page), 'utf8')).map((program) => ({
    ...program,
    name: `${page}:${program.line}`.replace(/[/:]/g, '.'),
  }));
}

/** Returns what the compiler says of the examples, strictly. */
export async function compileExamples(
  consumer: Consumer,
  examples: readonly Example[],
): Promise<string[]> {
  const files = examples.map(({ name, text }) => [`${name}.mts`, `${text}export {};`]);
  // The package's own declarations are checked elsewhere.
  const options = ['--skipLibCheck', '--experimentalDecorators'];
  const errors = await consumer.compile(Object.fromEntries(files), options);
  const scripts = examples.filter(({ language }) => language === 'js');
  // JavaScript has no way to give a parameter a type.
  const isUntypedParameter = (error: string) =>
    /error TS70(06|31):/.test(error) && scripts.some(({ name }) => error.startsWith(`${name}.mts`));
  return errors.filter((error) => !isUntypedParameter(error));
}

/** Tables that the documents speak of, with their keys. */
const TABLES: Readonly<Record<string, readonly [name: string, type: 'S' | 'N']>> = {
  albums: ['id', 'S'],
  products: ['sku', 'S'],
  purchases: ['id', 'S'],
  shipments: ['id', 'S'],
  stock: ['sku', 'S'],
  orders: ['number', 'N'],
};
const TABLE_NAMES = ['coordination', ...Object.keys(TABLES)].join('|');
const TABLE = new RegExp(`\\b(${TABLE_NAMES})\\b`, 'g');

/** What went wrong with programs, a line each. */
interface Complaints {
  /** A program has thrown, has not ended, or has printed something else than its page shows. */
  readonly failures: string[];
  /** A program has warned or lingered, and has no comment `// Warns: CODE` or `// Lingers`. */
  readonly annoyances: string[];
}

/** Runs examples of one group in a process. */
export async function runExamples(
  { folder }: Consumer,
  examples: readonly Example[],
  patienceMs = PATIENCE_MS,
): Promise<Complaints> {
  await using local = await startLocalTable();
  // The README's stack takes its function's bundle from here.
  mkdirSync(join(folder, 'dist'), { recursive: true });
  // For programs that take their table from the environment.
  await createTables(local, new Set(['coordination']), examples.length);
  const files = new Map<string, Example>();
  for (const [index, example] of examples.entries()) {
    await createTables(local, new Set(example.text.match(TABLE)), index);
    const file = join(folder, `${example.name}.mjs`);
    writeFileSync(file, await runnable(example, index));
    files.set(file, example);
  }
  return await run(files, local, patienceMs);
}

/** The tables of one example: those that it names, with its index. */
async function createTables(
  { clientConfig }: LocalTable,
  names: ReadonlySet<string>,
  index: number,
): Promise<void> {
  const client = new DynamoDBClient(clientConfig);
  for (const name of names) {
    const [key, type] = TABLES[name] ?? [];
    const TableName = `${name}${index}`;
    if (key === undefined || type === undefined) {
      await using holdfast = new Holdfast({ table: TableName, client });
      await holdfast.createTable();
      continue;
    }
    await client.send(
      new CreateTableCommand({
        TableName,
        BillingMode: 'PAY_PER_REQUEST',
        KeySchema: [{ AttributeName: key, KeyType: 'HASH' }],
        AttributeDefinitions: [{ AttributeName: key, AttributeType: type }],
      }),
    );
  }
  client.destroy();
}

/** The example as a module, with tables and a console of its own. */
async function runnable({ name, text, language }: Example, index: number): Promise<string> {
  // Others may be using the port that readers are told.
  const program = text.replace(TABLE, `$1${index}`).replace('port: 8000', 'port: 0');
  const start = `const console = consoleOf(${JSON.stringify(name)});`;
  // What is called JavaScript must run as it is.
  if (language === 'js') return `${start}${program}`;
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  const { code } = await transform(program, { loader: 'ts', target: 'node26', tsconfigRaw });
  return `${start}${code}`;
}

/** What an example would have printed, had `runnable` not renamed its tables. */
function withoutIndex(printed: string, index: number): string {
  return printed.replace(new RegExp(`\\b(${TABLE_NAMES})${index}\\b`, 'g'), '$1');
}

/** A message of `example-runner.mjs`. */
interface Report {
  readonly file: string;
  readonly ended?: true;
  readonly error?: string;
  readonly printed?: string;
  readonly lingering?: string;
  /** The code of a warning, which comes with its `message`. */
  readonly warning?: string;
  readonly message?: string;
}

/** Runs the files where they find the local table as they would find their AWS account. */
async function run(
  examples: ReadonlyMap<string, Example>,
  { endpoint, clientConfig }: LocalTable,
  patienceMs: number,
): Promise<Complaints> {
  const files = Array.from(examples.keys());
  const inLambda = Array.from(examples.values()).some(isFunction);
  const { region, credentials } = clientConfig;
  const runner = resolve('test/release/package/example-runner.mjs');
  const running = forkProgram(runner, [`${patienceMs}`, ...files], {
    cwd: dirname(files[0] ?? ''),
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    timeout: 110_000,
    killSignal: 'SIGKILL',
    env: {
      ...process.env,
      AWS_ENDPOINT_URL_DYNAMODB: endpoint,
      HOLDFAST_TABLE: `coordination${files.length}`,
      AWS_REGION: region,
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      ...(inLambda && { AWS_LAMBDA_FUNCTION_NAME: 'example' }),
    },
  });
  const unfinished = new Set(files);
  const failures: string[] = [];
  const annoyances: string[] = [];
  const outputs = new Map<string, string>();
  running.on('message', ({ file, ended, error, printed, lingering, warning, message }: Report) => {
    const name = basename(file);
    if (printed !== undefined) outputs.set(file, (outputs.get(file) ?? '') + printed);
    if (ended) unfinished.delete(file);
    if (error !== undefined) failures.push(`${name}: ${error}`);
    const shows = (comment: string) => examples.get(file)?.text.includes(`// ${comment}`);
    if (lingering !== undefined && !shows('Lingers')) annoyances.push(`${name} ${lingering}`);
    if (warning !== undefined && !shows(`Warns: ${warning}`)) {
      annoyances.push(`${name} warns ${warning}: ${message}`);
    }
  });
  const [errors, [code, signal]] = await Promise.all([
    textOf(running.stderr as Readable),
    once(running, 'exit'),
  ]);
  failures.push(...Array.from(unfinished, (file) => `${basename(file)} did not end`));
  for (const [index, file] of files.entries()) {
    const shown = examples.get(file)?.output;
    const printed = withoutIndex(outputs.get(file) ?? '', index);
    if (shown !== undefined && printed !== shown) {
      failures.push(`${basename(file)} prints\n${printed}but its page shows\n${shown}`);
    }
  }
  if (code !== 0) failures.push(`exit ${code ?? signal}: ${errors}`);
  return { failures, annoyances };
}
