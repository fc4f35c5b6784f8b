import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { config } from '../../../../lib/config/index.ts';
import { lengthOf, percentAfter, shareOf } from '../../../../lib/config/rollout/rollout.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs } from '../../../support/features/configs.ts';
import { LocalHints } from '../../../support/features/local-hints.ts';
import { Call } from '../../../support/stage/call.ts';

const STEPS = [10, 20, 30, 40, 50, 60, 70, 80, 90].map((percent) => ({ percent, forMs: 60_000 }));
const UNITS = Array.from({ length: 1_000 }, (_, index) => `user-${index}`);

guarantee(
  'a rollout: a unit that got the new version keeps it while the share grows',
  { without: 'rollout-side-by-time' },
  async (library) => {
    const configs = new Configs(library);
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a, { pollMs: 1_000 });
    await configs.publishes(limits, 1);
    const rollout = { steps: STEPS };
    await configs.stage.run(limits.publish({ uploads: 2 }, { rollout }));
    await configs.stage.advance(5_000);
    let over = 0;
    let back = 0;
    for (const unit of UNITS.slice(0, 50)) {
      const versions: number[] = [];
      for (let step = 0; step < 8; step += 1) {
        versions.push((await configs.stage.run(limits.valueFor(unit))).version);
        await configs.stage.advance(1_250);
      }
      if (versions.includes(2)) over += 1;
      if (versions.some((version, index) => version < (versions[index - 1] ?? 0))) back += 1;
    }
    if (over === 0) throw new Error('no unit has changed over');
    return back === 0;
  },
);

guarantee(
  "a rollout: a process keeps its version after a late pause, and without the table's time",
  { without: 'rollout-side-forgotten' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const [limits, reader] = [configs.of(a), configs.of(b, { pollMs: 1_000 })];
    await configs.publishes(limits, 1);
    await configs.stage.run(reader.ready());
    const steps = [{ percent: 0, forMs: 5_000 }];
    await configs.stage.run(limits.publish({ uploads: 2 }, { rollout: { steps } }));
    // A pause at 0% arrives only after the step is over.
    a.network.onNextWrite({ kind: 'delay', byMs: 20_000 });
    void limits.rollout.pause();
    await configs.stage.advance(100);
    a.die();
    await configs.stage.advance(15_000);
    if (reader.version !== 2) throw new Error('the process has not changed over');
    configs.stage.dated = false;
    await configs.stage.advance(180_000);
    return reader.version === 2;
  },
);

guarantee(
  'a report: a late one does not replace a newer one',
  { without: 'report-taken-back' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const reader = configs.of(b, { pollMs: 1_000, report: true });
    await configs.publishes(configs.of(a), 1);
    b.network.onNextWrite({ kind: 'duplicate', afterMs: 30_000 });
    await configs.stage.run(reader.ready());
    await configs.publishes(configs.of(a), 2);
    await configs.stage.advance(31_000);
    const reports = await configs.stage.run(configs.of(a).readers());
    return reports.map(({ version }) => version).join() === '2';
  },
);

describe('the steps of a rollout', () => {
  test('increase the share over time', () => {
    const steps = [
      { percent: 1, forMs: 100 },
      { percent: 50, forMs: 200 },
    ];
    const percents = [0, 99, 100, 299, 300].map((time) => percentAfter(steps, time));
    expect(percents).toEqual([1, 1, 50, 50, 100]);
    expect(lengthOf(steps)).toBe(300);
  });

  test('reach the right share of a thousand units, different ones for each rollout', () => {
    const chosen = (salt: string) => UNITS.filter((unit) => shareOf(salt, unit) < 0.2);
    // 63 is five standard deviations of a fair choice.
    expect(Math.abs(chosen('one').length - 200)).toBeLessThan(63);
    const again = chosen('two').filter((unit) => chosen('one').includes(unit));
    expect(again.length).toBeLessThan(100);
  });
});

describe('a staged rollout', () => {
  async function fleet(size: number) {
    const configs = new Configs();
    const labels = Array.from({ length: size }, (_, index) => `p${index}`);
    const processes = labels.map((label) => configs.stage.process(label));
    const all = processes.map((process) => configs.of(process, { pollMs: 1_000, report: true }));
    const first = all[0] as (typeof all)[number];
    await configs.publishes(first, 1);
    for (const each of all) await configs.stage.run(each.ready());
    const count = () => all.filter((each) => each.current.uploads === 2).length;
    return { configs, processes, first, count, stage: configs.stage };
  }

  test('reaches half of the processes, and is taken back by one write', async () => {
    const { configs, first, count, stage } = await fleet(40);
    const steps = [{ percent: 50, forMs: 600_000 }];
    await stage.run(first.publish({ uploads: 2 }, { rollout: { steps } }));
    await stage.advance(5_000);
    // 13 is four standard deviations of a fair choice.
    expect(Math.abs(count() - 20)).toBeLessThan(13);
    const reached = count();
    await stage.advance(60_000);
    expect(count()).toBe(reached);
    const found = await stage.run(first.converged({ version: 2, quorum: 0.1, timeoutMs: 0 }));
    expect(found).toMatchObject({ outcome: 'converged', applied: reached, total: 40 });
    stage.ledger.clear();
    expect(await stage.run(first.rollout.abort())).toEqual({ state: 'aborted', from: 1, to: 2 });
    expect(stage.ledger.bill('p0').writeUnits).toBe(1);
    await stage.advance(3_000);
    expect(count()).toBe(0);
    const back = await stage.run(first.converged({ version: 1 }));
    expect(back).toMatchObject({ outcome: 'converged', applied: 40 });
    const before = configs.head().revision;
    await stage.run(first.rollout.abort());
    expect(configs.head().revision).toBe(before);
    expect((await stage.run(first.publish({ uploads: 3 }))).version).toBe(3);
  });

  test('takes its first step at once, even in a process that has just started', async () => {
    const { configs, first, stage } = await fleet(1);
    const steps = [{ percent: 100, forMs: 600_000 }];
    await stage.run(first.publish({ uploads: 2 }, { rollout: { steps } }));
    const late = configs.of(configs.stage.process('late'));
    expect((await stage.run(late.get({ maxAgeMs: 0 }))).version).toBe(2);
  });

  test('takes each step on time, even if hints make polls rare', async () => {
    const configs = new Configs();
    const { clock, engine } = configs.stage;
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    await configs.publishes(limits, 1);
    const hints = new LocalHints();
    const holdfast = new Holdfast({ engine, clock, random: new SeededRandom(1), hints });
    const reader = config<{ uploads: number }>(holdfast, 'it', { pollMs: 5_000 });
    await configs.stage.run(reader.ready());
    const steps = [{ percent: 0, forMs: 60_000 }];
    await configs.stage.run(limits.publish({ uploads: 2 }, { rollout: { steps } }));
    await configs.stage.advance(59_000);
    expect(reader.version).toBe(1);
    await configs.stage.advance(8_000);
    expect(reader.version).toBe(2);
  });

  test('has no part in later versions once it was aborted', async () => {
    const { configs, first, stage } = await fleet(1);
    const next = { uploads: 2, mistake: true };
    await stage.run(first.publish(next, { rollout: { steps: STEPS } }));
    await stage.run(first.rollout.abort());
    await stage.run(first.update((value) => ({ uploads: 0, ...value, downloads: 7 })));
    expect(configs.head().version).toBe(3);
    const { value } = await stage.run(first.get({ maxAgeMs: 0 }));
    expect(value).toEqual({ uploads: 1, downloads: 7 });
  });

  test('pauses, resumes and finishes', async () => {
    const { first, count, stage } = await fleet(30);
    const steps = [20, 40, 60, 80].map((percent) => ({ percent, forMs: 10_000 }));
    await stage.run(first.publish({ uploads: 2 }, { rollout: { steps } }));
    await stage.advance(15_000);
    expect(await stage.run(first.rollout.pause())).toMatchObject({ state: 'paused' });
    await stage.advance(2_000);
    const reached = count();
    await stage.advance(100_000);
    expect(count()).toBe(reached);
    await stage.run(first.rollout.resume());
    await stage.advance(13_000);
    expect(count()).toBeGreaterThan(reached);
    expect(count()).toBeLessThan(30);
    await stage.run(first.rollout.finish());
    await stage.advance(3_000);
    expect(count()).toBe(30);
    const missing = stage.run(first.rollout.abort());
    await expect(missing).rejects.toMatchObject({ code: 'rollout-missing' });
  });

  test('is not changed in place of another one', async () => {
    const { first, stage } = await fleet(1);
    const rollout = { steps: STEPS };
    await stage.run(first.publish({ uploads: 2 }, { rollout }));
    await stage.run(first.publish({ uploads: 3 }, { rollout, supersede: true }));
    const late = first.rollout.finish({ expectedVersion: 2 });
    await expect(stage.run(late)).rejects.toMatchObject({ code: 'config-conflict', version: 3 });
    const change = await stage.run(first.rollout.finish({ expectedVersion: 3 }));
    expect(change).toEqual({ state: 'finished', from: 1, to: 3 });
  });

  test('blocks other versions, unless they supersede it or it is finished', async () => {
    const { first, count, stage } = await fleet(5);
    const rollout = { steps: STEPS };
    await stage.run(first.publish({ uploads: 2 }, { rollout }));
    const early = first.publish({ uploads: 3 });
    await expect(stage.run(early)).rejects.toMatchObject({ code: 'rollout-active' });
    await stage.run(first.publish({ uploads: 4 }, { supersede: true }));
    await stage.run(first.publish({ uploads: 2 }, { rollout }));
    await stage.advance(530_000);
    const late = first.publish({ uploads: 3 });
    await expect(stage.run(late)).rejects.toMatchObject({ code: 'rollout-active' });
    await stage.advance(15_000);
    expect(count()).toBe(5);
    expect((await stage.run(first.publish({ uploads: 5 }))).version).toBe(5);
  });

  test('is aborted by the first process that rejects it', async () => {
    const { configs, first, count, stage } = await fleet(10);
    const schema = z.object({ uploads: z.number().max(1) });
    const process = configs.stage.process('strict');
    const strict = config(process.holdfast, 'it', { schema, pollMs: 1_000, report: true });
    await stage.run(strict.ready());
    const steps = [{ percent: 100, forMs: 600_000 }];
    const rollout = { steps, abortOnReject: true };
    await stage.run(first.publish({ uploads: 2 }, { rollout }));
    await stage.advance(5_000);
    expect(configs.head().rollout?.state).toBe('aborted');
    expect([count(), strict.current.uploads]).toEqual([0, 1]);
  });

  test('is not aborted by an old release that starts long after it', async () => {
    const { configs, first, count, stage } = await fleet(3);
    const steps = [{ percent: 100, forMs: 60_000 }];
    const rollout = { steps, abortOnReject: true };
    await stage.run(first.publish({ uploads: 2 }, { rollout }));
    await stage.advance(2 * 3_600_000);
    const schema = z.object({ uploads: z.number().max(1) });
    const old = config(stage.process('old').holdfast, 'it', { schema, fallback: { uploads: 0 } });
    await stage.run(old.ready());
    await stage.advance(10_000);
    expect([count(), configs.head().rollout?.state]).toEqual([3, 'running']);
  });

  test.each(['drop', 'lose-answer', 'error-after'] as const)(
    'is aborted once even after: %s',
    async (kind) => {
      const { configs, first, processes, stage } = await fleet(2);
      await stage.run(first.publish({ uploads: 2 }, { rollout: { steps: STEPS } }));
      processes[0]?.network.onNextWrite({ kind });
      await stage.run(first.rollout.abort());
      expect(configs.head().rollout?.state).toBe('aborted');
      // Two versions and the abort.
      expect(configs.head().revision).toBe(3);
    },
  );
});

describe('waiting for a version to be everywhere', () => {
  test('ends when exactly the requested share has it', async () => {
    const configs = new Configs();
    const processes = Array.from({ length: 25 }, (_, index) => configs.stage.process(`p${index}`));
    const readers = processes.map((each) => configs.of(each, { pollMs: 1_000, report: true }));
    const [first] = readers as [(typeof readers)[number]];
    await configs.publishes(first, 1);
    for (const each of readers) await configs.stage.run(each.ready());
    await configs.stage.advance(100);
    for (const each of processes.slice(14)) each.die();
    await configs.publishes(first, 2);
    await configs.stage.advance(2_000);
    const found = await configs.stage.run(first.converged({ quorum: 0.56, timeoutMs: 0 }));
    expect(found).toMatchObject({ outcome: 'converged', applied: 14, total: 25 });
  });

  test('ends with the first rejection, and works again after a rollback', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const schema = z.object({ uploads: z.number().max(1) });
    const strict = config(b.holdfast, 'it', { schema, pollMs: 1_000, report: true });
    const limits = configs.of(a, { pollMs: 1_000, report: true });
    await configs.publishes(limits, 1);
    await configs.stage.run(Promise.all([limits.ready(), strict.ready()]));
    await configs.publishes(limits, 2);
    const result = await configs.stage.run(limits.converged({ version: 2 }));
    expect(result).toMatchObject({ outcome: 'rejected', rejected: [{ label: 'b', version: 2 }] });
    expect(result.rejected[0]?.issues[0]).toMatch(/^uploads: /);
    await configs.stage.run(limits.rollback());
    await configs.stage.advance(3_000);
    expect([limits.version, strict.version]).toEqual([3, 3]);
    expect(limits.current).toEqual({ uploads: 1 });
  });

  test('ends after its timeout, and names the missing processes', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const [one, other] = [a, b].map((process) =>
      configs.of(process, { pollMs: 1_000, report: true }),
    );
    if (one === undefined || other === undefined) throw new Error('two are needed');
    await configs.publishes(one, 1);
    await configs.stage.run(Promise.all([one.ready(), other.ready()]));
    b.network.isolate();
    await configs.publishes(one, 2);
    const late = new Call(one.converged({ timeoutMs: 10_000 }));
    await configs.stage.advance(11_000);
    expect(late.result).toMatchObject({ outcome: 'timeout', applied: 1, total: 2 });
    b.network.heal();
    const half = await configs.stage.run(one.converged({ quorum: 0.5 }));
    expect(half.outcome).toBe('converged');
    const readers = await configs.stage.run(one.readers());
    expect(readers.map(({ label }) => label).sort()).toEqual(['a', 'b']);
    await configs.stage.run(b.holdfast.close());
    expect(await configs.stage.run(one.readers())).toHaveLength(1);
  });
});

test('converged() can leave out a killed reader, but none whose turn has not come', async () => {
  const configs = new Configs();
  const { stage } = configs;
  const [admin, alive, killed] = await stage.processes('admin', 'alive', 'killed');
  const limits = configs.of(admin);
  await configs.publishes(limits, 1);
  for (const process of [alive, killed])
    await stage.run(configs.of(process, { report: true }).ready());
  await stage.advance(60_000);
  killed.die();
  await stage.run(
    limits.publish({ uploads: 2 }, { rollout: { steps: [{ percent: 0, forMs: 30_000 }] } }),
  );
  const wait = (timeoutMs: number) =>
    stage.run(limits.converged({ silentAfterMs: 15_000, timeoutMs }));
  expect(await wait(25_000)).toMatchObject({ outcome: 'timeout', total: 2, silent: [] });
  expect(await wait(25_000)).toMatchObject({
    outcome: 'converged',
    total: 1,
    silent: [{ label: 'killed' }],
  });
});
