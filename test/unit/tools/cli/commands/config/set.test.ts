import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { config } from '../../../../../../lib/config/index.ts';
import { findUndoneEdits } from '../../../../../../lib/config/publish/edits.ts';
import type { Version } from '../../../../../../lib/config/rows.ts';
import { transactions } from '../../../../../../lib/transaction/index.ts';
import { parseSteps } from '../../../../../../tools/cli/commands/config/steps.ts';
import { guarantee } from '../../../../../mutation/control.ts';
import { Fleet, LIMITS, type Limits, OFF } from './fleet.ts';

const NEXT = { ...LIMITS, tag: 'v2' };
const set = (fleet: Fleet, file: unknown, options = '') =>
  fleet.type(`set limits limits.json ${options}`, { file });

describe('a file that would switch payouts back on', () => {
  const inTransaction = (fleet: Fleet) => {
    const { holdfast } = fleet.process('page');
    const limits = config(holdfast, 'limits');
    const committing = transactions(holdfast, { tables: {} }).transact((tx) =>
      tx.publish(limits, OFF, { expectedVersion: 1 }),
    );
    return fleet.run(committing);
  };

  test.each<[string, (fleet: Fleet) => Promise<unknown>]>([
    ['config update', (fleet) => fleet.type('update limits payouts=false')],
    ['config edit', (fleet) => fleet.type('edit limits', { edit: () => JSON.stringify(OFF) })],
    ['update()', (fleet) => fleet.run(fleet.colleague.update(() => OFF))],
    ['an admin page', (fleet) => fleet.run(fleet.colleague.publish(OFF, { expectedVersion: 1 }))],
    ['a transaction', inTransaction],
    ['a file with --expect', (fleet) => set(fleet, OFF, '--expect 1')],
    [
      'a rollback',
      async (fleet) => {
        for (const file of [OFF, NEXT]) await set(fleet, file);
        await fleet.type('rollback limits --yes');
      },
    ],
    [
      'an edit whose deletion was rolled back',
      async (fleet) => {
        for (const line of ['update limits payouts=false', 'delete limits', 'rollback limits']) {
          await fleet.type(line);
        }
      },
    ],
  ])('is refused after %s, and both ways ahead work', async (_, switchOff) => {
    const fleet = await Fleet.with();
    await switchOff(fleet);
    const { exitCode, text } = await set(fleet, NEXT);
    const [version, value] = await fleet.newest();
    expect([exitCode, value]).toEqual([1, OFF]);
    expect(text).toContain('since the last file: payouts');
    const [, get = '', expectation] =
      /`holdfast config (.*)`.* with (--expect \d+)$/.exec(text) ?? [];
    expect((await fleet.type(get)).data).toEqual(OFF);
    expect(await set(fleet, NEXT, expectation)).toMatchObject({ data: { version: version + 1 } });
    // The file has taken the edit over.
    expect((await set(fleet, OFF)).exitCode).toBe(0);
  });

  test('only gets a warning from a dry run', async () => {
    const fleet = await Fleet.with();
    await fleet.type('update limits payouts=false');
    const { exitCode, text } = await set(fleet, NEXT, '--dry-run');
    expect(exitCode).toBe(0);
    expect(text).toMatch(/would be refused: .*payouts/);
  });

  test('is published after a plain publish, or a first version by an update', async () => {
    const fleet = new Fleet();
    await fleet.run(fleet.colleague.update(() => OFF));
    expect((await set(fleet, NEXT)).exitCode).toBe(0);
    await fleet.run(fleet.colleague.publish(OFF));
    expect((await set(fleet, NEXT)).exitCode).toBe(0);
  });

  guarantee(
    'is checked against all edits, also one that wins the race for the head',
    { without: ['edits-are-not-passed-on', 'file-is-not-checked'] },
    async (library) => {
      const fleet = await Fleet.with();
      const open = (label: string) =>
        library.config<Limits>(fleet.process(label, { library }).holdfast, 'limits');
      const [operator, pipeline] = [open('operator'), open('pipeline')];
      // The pipeline remembers a head from before the edits.
      await fleet.run(pipeline.get());
      await fleet.run(operator.update(() => OFF));
      await fleet.run(operator.update(() => ({ ...OFF, uploads: 20 })));
      const checkBase = (base: Version) => {
        if (findUndoneEdits(base, { ...NEXT, uploads: 20 }).length > 0) throw new Error('refused');
      };
      await fleet.run(pipeline.publishFile({ ...NEXT, uploads: 20 }, {}, checkBase)).catch(String);
      return (await fleet.newest())[1].payouts === false;
    },
  );
});

test('a file with the value of an aborted rollout is refused, and its way ahead works', async () => {
  const fleet = await Fleet.with();
  const bad = { ...LIMITS, uploads: 2_000 };
  await set(fleet, bad, '--rollout 10%:10m');
  await fleet.type('rollout limits abort --version 2');
  const next = { ...bad, tag: 'v2' };
  expect((await set(fleet, next, '--dry-run')).text).toMatch(/would be refused: .*uploads/);
  const { exitCode, text } = await set(fleet, next);
  expect([exitCode, await fleet.newest()]).toEqual([1, [1, LIMITS]]);
  expect(text).toContain('uploads. The abort of version 2 counts as an edit');
  await set(fleet, next, /--expect \d+$/.exec(text)?.[0]);
  expect(await fleet.newest()).toEqual([3, next]);
});

describe('a file that may not say what it means', () => {
  const STORED = { payouts: false, minClient: '2.9.1' };

  test.each([
    ['payouts: off', '', /line 1, key payouts: off .*write false.*stored value is a boolean/],
    ['payouts: off', '--dry-run', /stored value is a boolean/],
    ['minClient: 2.10', '--expect 1', /put it in quotes.*stored value is a string/],
    ['pay\u200bouts: true', '', /invisible character/],
  ])('is refused for %j %s', async (text, options, reason) => {
    const fleet = await Fleet.with(STORED);
    const output = await fleet.type(`set limits limits.yaml ${options}`, { text });
    expect(output).toMatchObject({ exitCode: 1, text: expect.stringMatching(reason) });
    expect(await fleet.newest()).toEqual([1, STORED]);
  });

  test('is refused after an editor too', async () => {
    const fleet = await Fleet.with(STORED);
    const edit = (text: string) => text.replace('payouts', 'payouts\u200b');
    const { exitCode, text } = await fleet.type('edit limits', { edit });
    expect([exitCode, text]).toEqual([1, expect.stringContaining('invisible character')]);
    rmSync(dirname(/still in (.+)/.exec(text)?.[1] ?? expect.fail(text)), { recursive: true });
  });
});

describe('--rollout', () => {
  test.each(['set limits limits.json', 'update limits tag=v2'])('stages %s', async (line) => {
    const fleet = await Fleet.with();
    const steps = '10% for 5 min, then 50.5% for 90 s, then all readers';
    const { text } = await fleet.type(`${line} --rollout 10%:5m,50.5:90 --abort-on-reject`, {
      file: NEXT,
    });
    expect(text).toContain(`This is version 2. Its rollout has begun: ${steps}.`);
    const status = await fleet.type('rollout limits status');
    expect(status.text).toContain(`is running at 10%.\nIts steps: ${steps}.`);
    expect(status.data).toMatchObject({
      steps: [
        { percent: 10, forMs: 300_000 },
        { percent: 50.5, forMs: 90_000 },
      ],
      abortOnReject: true,
    });
  });

  test.each(['--rollout 50%:1m,10%:1m', '--rollout 150%:1m --dry-run', '--abort-on-reject'])(
    'publishes nothing for %s',
    async (options) => {
      const fleet = await Fleet.with();
      expect((await set(fleet, NEXT, options)).exitCode).toBe(2);
      expect(await fleet.newest()).toEqual([1, LIMITS]);
    },
  );

  test.each(['', '10%', '10%:soon', '10%:1m,'])('is refused with the steps "%s"', (text) => {
    expect(() => parseSteps(text)).toThrow('It must');
  });

  test('makes a wait outlast the steps', async () => {
    const fleet = await Fleet.with();
    await fleet.server('web');
    const { exitCode, seconds } = await fleet.timed('update limits tag=v2 --rollout 0%:2m --wait');
    expect([exitCode, seconds > 120]).toEqual([0, true]);
  });
});
