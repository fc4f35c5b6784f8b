import { existsSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Holdfast } from '../../lib/api/holdfast.ts';
import { startLocalTable } from '../../lib/local/index.ts';
import { InvalidArgumentError } from '../../lib/util/errors.ts';
import { checkWhole } from '../../lib/util/option-checks.ts';
import { operatorLabel } from '../admin/operator.ts';
import { startConsole } from '../console/console.ts';
import { startBroker } from './broker.ts';
import { LocalFunctions, type LocalFunctionsOptions } from './local-functions.ts';

export interface DevOptions {
  readonly table: string;
  readonly namespace: string;
  /** Port of the table. The next one is for hints, and the one after that for the console. */
  readonly port: number;
  readonly data: string;
  /** Module that exports a `handler` for the events of the stack. */
  readonly handler?: string | undefined;
}

/** `dev`: runs the local counterpart of the AWS stack, for all processes of this machine. */
export async function dev({ table, namespace, port, data, handler }: DevOptions): Promise<void> {
  // The next two are needed too.
  checkWhole('port', port, 0, 65_533);
  const stopped = new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, resolve);
  });
  await using local = await startLocalTable({ port, directory: data });
  // The data of one machine does not belong into a repository.
  writeFileSync(join(data, '.gitignore'), '*\n');
  const { endpoint, clientConfig } = local;
  const hintsPort = Number(new URL(endpoint).port) + 1;
  const environment = {
    AWS_ENDPOINT_URL_DYNAMODB: endpoint,
    AWS_REGION: 'local',
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
  };
  // The handler runs in this process and may use the table too.
  Object.assign(process.env, environment);
  await using holdfast = new Holdfast({ table, namespace, clientConfig, label: operatorLabel() });
  await holdfast.createTable();
  await using broker = await startBroker(hintsPort);
  await using _functions = await LocalFunctions.start({
    local,
    table,
    sendHint: broker?.publish,
    handler: handler === undefined ? undefined : await loadHandler(handler),
  });
  await using page = await startConsole(holdfast, { port: hintsPort + 1, write: true });
  console.log(`Table '${table}': ${endpoint}, stored in ${data}/
Console: ${page.url}

Set these variables in each terminal where you start a program:

${Object.entries(environment).map(settingOf).join('\n')}

The program itself needs no change:

  const holdfast = new Holdfast({ table: '${table}' });

${
  broker === undefined
    ? 'To learn of changes at once, install the packages aedes and mqtt, and restart this.'
    : `To learn of changes at once instead of by polling, give it hints:

  const hints = new MqttHints({ url: 'mqtt://127.0.0.1:${hintsPort}' });
  const holdfast = new Holdfast({ table: '${table}', hints });`
}

Ctrl+C stops everything.`);
  await stopped;
}

/** Shell command that sets an environment variable. */
function settingOf([name, value]: readonly [string, string]): string {
  return process.platform === 'win32' ? `  $env:${name}='${value}'` : `  export ${name}=${value}`;
}

async function loadHandler(file: string): Promise<LocalFunctionsOptions['handler']> {
  const path = resolve(file);
  const module = existsSync(path) ? await import(pathToFileURL(path).href) : {};
  if (typeof module.handler === 'function') return module.handler;
  throw new InvalidArgumentError('handler', 'a module that exports a function `handler`', file);
}
