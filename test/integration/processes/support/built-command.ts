import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { copyFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { Holdfast } from '../../../../lib/index.ts';
import { startLocalTable } from '../../../../lib/local/index.ts';
import { buildCommand } from '../../../../scripts/build-command.mjs';
import { startProcess } from '../../../support/system/processes.ts';
import { environmentFor } from './command-environment.ts';

export interface BuiltCommand {
  /** Uses the same table as the command. */
  readonly holdfast: Holdfast;
  start(args: readonly string[], cwd: string): ChildProcessWithoutNullStreams;
  close(): Promise<void>;
}

/** Builds the command line as the package has it, and starts a table for it. */
export async function startBuiltCommand(label = 'test'): Promise<BuiltCommand> {
  const folder = `.build/command-${process.pid}`;
  await buildCommand(`${folder}/dist`);
  // The command reads its version from the first, and finds the console's page by the second.
  for (const name of ['package.json', 'README.md']) copyFileSync(name, `${folder}/${name}`);
  const local = await startLocalTable();
  const holdfast = new Holdfast({ table: 'app', label, clientConfig: local.clientConfig });
  await holdfast.createTable();
  const main = resolve(folder, 'dist/lib/cli/main.mjs');
  const env = { ...environmentFor(local.clientConfig.endpoint), HOLDFAST_TABLE: 'app' };
  return {
    holdfast,
    start: (args, cwd) => startProcess(process.execPath, [main, ...args], { cwd, env }),
    async close() {
      await holdfast.close();
      await local.stop();
      rmSync(folder, { recursive: true });
    },
  };
}
