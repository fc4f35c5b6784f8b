import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Cli } from '../context.ts';
import { isNamedInScript, isWholeScript } from '../processes/npm-script.ts';

type Surroundings = Pick<Cli, 'environment' | 'terminal'>;

/** Without `--no`, advice that is pasted in another folder would download a stranger's package. */
const NPX = ['npx', '--no', '--'];

/**
 * Returns the words that an advised command needs before `holdfast`. Whoever starts a project's own
 * Holdfast through npm has no `holdfast` on their path.
 */
export function findLauncher(surroundings: Surroundings): readonly string[] {
  return hasNpmStartedLocalCopy(surroundings.environment) && isForPerson(surroundings) ? NPX : [];
}

/** With pnpm or Bun, npx may be missing. Without a local copy, `holdfast` is on the path. */
function hasNpmStartedLocalCopy(environment: NodeJS.ProcessEnv): boolean {
  const { npm_config_user_agent: agent = '', npm_config_local_prefix: project = '' } = environment;
  if (!agent.startsWith('npm/') || !isNamedInScript(environment)) return false;
  return existsSync(join(project, 'node_modules', 'holdfast'));
}

/**
 * A person reads results and errors together, on a terminal or as in `2>&1 | tee log`. A program
 * that captures one of them may look for advice that begins with `holdfast`.
 */
function isForPerson({ environment, terminal }: Surroundings): boolean {
  if (terminal.stdout.isTTY && terminal.stderr.isTTY) return true;
  return isWholeScript(environment) && terminal.hasMergedOutput;
}
