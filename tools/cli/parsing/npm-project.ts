/** Reads from a project's files whether an option that npm has kept is there on purpose. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Whether an `.npmrc` sets the option, or the script has a hook that may use it. The environment
 * can't tell, because npm exports the settings of its files like the options that it has kept.
 */
export function hasOtherUse(environment: NodeJS.ProcessEnv, flag: string): boolean {
  const { npm_config_local_prefix: root, npm_package_json: manifest } = environment;
  // Another package manager has started the script, and its settings may come from anywhere.
  if (root === undefined) return true;

  const { npm_config_userconfig: ofUser, npm_config_globalconfig: ofMachine } = environment;
  const setting = new RegExp(`^\\s*${flag.slice(2).replaceAll('-', '[-_]')}\\s*(=|$)`, 'im');
  const files = [join(root, '.npmrc'), ofUser, ofMachine];
  if (files.some((path) => setting.test(readIfAny(path)))) return true;

  const hooks = ['pre', 'post'].map((prefix) => `"${prefix}${environment.npm_lifecycle_event}"`);
  const text = readIfAny(manifest);
  return hooks.some((hook) => text.includes(hook));
}

function readIfAny(path: string | undefined): string {
  try {
    return path === undefined ? '' : readFileSync(path, 'utf8');
  } catch {
    // Most of these files don't exist, and a warning is no reason to fail a command.
    return '';
  }
}
