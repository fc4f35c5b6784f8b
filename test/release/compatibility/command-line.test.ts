import { afterAll, describe, expect, it } from 'vitest';
import { startLocalTable } from '../../../lib/local/index.ts';
import { command, load, RELEASED, TODAY } from './releases.ts';
import { UPGRADED_COMMANDS } from './upgrade-steps.ts';

const local = await startLocalTable();
afterAll(() => local.stop());

/** Lists the commands and flags in the help, such as `config set --note`. */
async function grammarOf(folder: string, path: readonly string[] = []): Promise<string[]> {
  const { stdout } = await command(folder, local, [...path, '--help']);
  const [, commands = ''] = stdout.split('\nCommands:\n');
  const flags = stdout.match(/(?<=^ {2}(-\w, )?)--?[\w-]+/gm) ?? [];
  const found = flags.map((flag) => [...path, flag].join(' '));
  for (const name of commands.split('\n\n')[0]?.match(/(?<=^ {2})(?!help)\w+/gm) ?? []) {
    found.push(...(await grammarOf(folder, [...path, name])));
  }
  return found;
}

const SCRIPT = `table create; table describe; doctor; ls; ls lock; ls session; ls group; ls config
ls sequence; schedule ls; show lock held; show lock free; leader led; leader vacant; group servers
sequence next tickets; config get missing; config set limits; config set limits --expect 9
config get limits; config history limits; config diff limits; config rollback limits
config rollback limits --yes; config rollout limits pause; config rollout staged pause
lock free -- true; lock free -- false; lock held --try -- true; lock held --timeout 1 -- true
lock free -- no-such-program; elect vacant -- true; end lock held --yes; no-such-command
ls --table missing`.split(/; |\n/);

/** Runs the script on a table that the release uses. Lists exit codes, and fields with their types. */
async function behaviorOf(folder: string, table: string): Promise<string[]> {
  const release = load(RELEASED, '', '/config', '/group', '/naming', '/schedule');
  const { clientConfig } = local;
  await using holdfast = new release.Holdfast({ table, clientConfig, closeTimeoutMs: 1 });
  await holdfast.createTable();
  await holdfast.lock('held').acquire();
  await holdfast.election('led').campaign('here');
  await release.group(holdfast, 'servers').join({ address: 'host:80', zone: 'a' });
  await release.sequence(holdfast, 'tickets').next();
  await release.config(holdfast, 'limits').publish({ n: 1 }, { note: 'first' });
  await release.config(holdfast, 'staged').publish({ n: 1 });
  const rollout = { steps: [{ percent: 1, forMs: 3_600_000 }] };
  await release.config(holdfast, 'staged').publish({ n: 2 }, { rollout });
  const job = release.schedule(holdfast, 'job', '* * * * * *', () => undefined);
  const polling = { timeout: 60_000, interval: 500 };
  await expect.poll(async () => (await job.history()).length, polling).toBeGreaterThan(1);
  // Fields that depend on a session must not depend on the speed of the script.
  const session = async () => (await holdfast.election('led').explain()).holders[0].session;
  await expect.poll(session, polling).toBeDefined();
  await job.stop();
  const found: string[] = [];
  for (const line of SCRIPT) {
    const typed = (folder === TODAY && UPGRADED_COMMANDS[line]) || line;
    const words = ['--json', '--table', table, ...typed.split(' ')];
    const { code, stdout } = await command(folder, local, words, /set/.test(line) ? '{"n":2}' : '');
    found.push(`${line} exits with ${code}`);
    if (stdout !== '') found.push(...fieldsOf(`${line} prints `, JSON.parse(stdout)));
  }
  return found;
}

function fieldsOf(path: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => fieldsOf(`${path}[]`, each));
  if (value === null || typeof value !== 'object') return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([name, each]) => fieldsOf(`${path}.${name}`, each));
}

const lost = (before: readonly string[], after: readonly string[]) =>
  before.filter((each) => !after.includes(each));

const grammar = await grammarOf(TODAY);

describe('the command line of the latest release', { timeout: 300_000 }, () => {
  it('keeps its commands and flags', async () => {
    const before = await grammarOf(RELEASED);
    expect(lost(before, grammar)).toEqual([]);
    const renamed = grammar.map((each) => each.replace('--note', '--remark'));
    expect(lost(before, renamed)).toContain('config set --note');
  });

  it('keeps its exit codes and the fields of --json', async () => {
    const [before, after] = await Promise.all([
      behaviorOf(RELEASED, 'old'),
      behaviorOf(TODAY, 'new'),
    ]);
    expect(lost(before, after)).toEqual([]);
    const changed = after.map((each) => each.replace('.term:', '.epoch:').replace('124', '1'));
    expect(lost(before, changed)).toContain('leader led prints .term: number');
    expect(lost(before, changed)).toContain('lock held --try -- true exits with 124');
  });
});
