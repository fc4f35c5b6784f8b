/** Reads npm's files of settings, which npm exports just like the options that it has kept. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Whether an `.npmrc` of the project, the user, or the machine gives an option this value. */
export function isSetInNpmrc(environment: NodeJS.ProcessEnv, flag: string, value: string): boolean {
  const { npm_config_local_prefix: root } = environment;
  // Another package manager has started the script. It keeps no options, so this is a setting.
  if (root === undefined) return true;

  const { npm_config_userconfig: ofUser, npm_config_globalconfig: ofMachine } = environment;
  const name = flag.slice(2).replaceAll('-', '[-_]');
  const setting = new RegExp(`^[ \\t]*${name}[ \\t]*(?:=(.*))?$`, 'gim');
  const text = [join(root, '.npmrc'), ofUser, ofMachine].map(readIfAny).join('\n');
  // A variable in the setting can stand for any value.
  return [...text.matchAll(setting)].some(
    ([, given = 'true']) => /\$\{/.test(given) || plain(given) === value,
  );
}

/** Removes the comment after a value, and its quotes. */
function plain(value: string): string {
  return /^\s*(["'])(.*)\1/.exec(value)?.[2] ?? value.replace(/[;#].*/, '').trim();
}

function readIfAny(path: string | undefined): string {
  try {
    return path === undefined ? '' : readFileSync(path, 'utf8').replace(/^\uFEFF/, '');
  } catch {
    // Most of these files don't exist.
    return '';
  }
}
