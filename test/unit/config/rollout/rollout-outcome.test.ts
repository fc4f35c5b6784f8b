import { expect, test } from 'vitest';
import { z } from 'zod';
import { afterRequest } from '../../../behavior/sweep/mishaps.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Configs } from '../../../support/features/configs.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

const HOUR_MS = 3_600_000;
const HOLDING = { steps: [{ percent: 10, forMs: HOUR_MS }] };
const schema = z.object({ uploads: z.number().max(1) });

/** Version 1 is published, and a server runs it whose schema will refuse version 2. */
async function strictFleet(library: Library) {
  const configs = new Configs(library);
  const { stage } = configs;
  const pipeline = configs.of(stage.process('pipeline'));
  await configs.publishes(pipeline, 1);
  const server = library.config(stage.process('server').holdfast, 'it', { schema, report: true });
  await stage.run(server.ready());
  const rollOut = (percent: number) => {
    const rollout = { steps: [{ percent, forMs: HOUR_MS }], abortOnReject: true };
    return stage.run(pipeline.publish({ uploads: 2 }, { rollout }));
  };
  return { configs, stage, pipeline, server, rollOut };
}

/** Version 2 is rolling out, with two steps of ten seconds. */
async function rollingOut(library?: Library) {
  const configs = new Configs(library);
  const { stage } = configs;
  const [a, b] = await stage.processes('pipeline', 'operator');
  const [pipeline, operator] = [configs.of(a), configs.of(b, { pollMs: 60_000 })];
  await configs.publishes(pipeline, 1);
  const steps = [0, 100].map((percent) => ({ percent, forMs: 10_000 }));
  await stage.run(pipeline.publish({ uploads: 2 }, { rollout: { steps } }));
  return { configs, stage, pipeline, operator, network: a.network };
}

guarantee(
  'converged() names the rejection that aborted a rollout, also after the next version',
  { without: { 'rollout-rejection-only-in-reports': 'namesRejection' } },
  async (library) => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const { configs, stage, pipeline, rollOut } = await strictFleet(library);
    await rollOut(100);
    await stage.advance(60_000);
    const first = await stage.run(pipeline.converged());
    await configs.publishes(pipeline, 0);
    const later = await stage.run(pipeline.converged({ version: 2 }));
    const namesIt = ({ outcome, rejected: [report] }: typeof first) =>
      outcome === 'rejected' && report?.label === 'server' && /^uploads/.test(`${report.issues}`);
    return { namesRejection: namesIt(first), namesItAfterNextVersion: namesIt(later) };
  },
);

guarantee(
  'a rejection for users aborts the rollout, with one write',
  { without: 'rollout-rejection-for-units-ignored' },
  async (library) => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const { stage, pipeline, server, rollOut } = await strictFleet(library);
    await rollOut(0.001);
    await stage.advance(6_000);
    stage.ledger.clear();
    await stage.run(Promise.all(Array.from({ length: 200 }, (_, n) => server.valueFor(`${n}`))));
    await stage.advance(1_000);
    // The abort, and the reports of the rejection and of the way back.
    expect(stage.ledger.bill('server').writeUnits).toBeLessThanOrEqual(3);
    return (await stage.run(pipeline.rollout.status()))?.cause === 'rejection';
  },
);

guarantee(
  'a process that has not polled since a pause does not take the next step',
  { without: { 'rollout-step-taken-unconfirmed': 'userStays' } },
  async (library) => {
    const { stage, pipeline, operator } = await rollingOut(library);
    await stage.run(operator.get());
    await stage.run(pipeline.rollout.pause());
    await stage.advance(15_000);
    const own = await stage.run(operator.get());
    return {
      processStays: own.version === 1,
      userStays: (await stage.run(operator.valueFor('user'))).version === 1,
    };
  },
);

test('users take a step on time, although their server polls rarely', async () => {
  const { stage, operator } = await rollingOut();
  expect((await stage.run(operator.valueFor('user'))).version).toBe(1);
  await stage.advance(13_000);
  expect((await stage.run(operator.valueFor('user'))).version).toBe(2);
});

test('finish() and converged() tell a pipeline who has aborted its rollout, and why', async () => {
  const { stage, pipeline, operator } = await rollingOut();
  await stage.run(operator.rollout.abort({ note: 'too slow' }));
  const rollout = { state: 'aborted', cause: 'request', by: 'operator', note: 'too slow' };
  const error = { code: 'rollout-aborted', rollout };
  await expect(stage.run(pipeline.rollout.finish())).rejects.toMatchObject(error);
  expect(await stage.run(pipeline.converged())).toMatchObject({ outcome: 'rejected', rollout });
  // The operator waits for the way back, and no process reports.
  expect((await stage.run(operator.converged({ timeoutMs: 0 }))).outcome).toBe('timeout');
});

test('a finish() that is overtaken by an abort and the next version throws', async () => {
  const { configs, stage, pipeline, operator, network } = await rollingOut();
  network.onNextWrite({ kind: 'delay', byMs: 1_000 });
  const finishing = pipeline.rollout.finish().catch((error: unknown) => error);
  await stage.advance(200);
  await stage.run(operator.rollout.abort());
  await configs.publishes(operator, 3);
  expect(await stage.run(finishing)).toMatchObject({ code: 'rollout-aborted' });
});

test('an alarm is recorded by its name, and only within its grace period', async () => {
  const { stage, operator } = await rollingOut();
  await stage.advance(60_000);
  const late = stage.run(operator.rollout.abortRecent(30_000, { name: 'errors' }));
  await expect(late).rejects.toMatchObject({ code: 'rollout-missing' });
  await stage.run(operator.rollout.abortRecent(60_000, { name: 'errors' }));
  const status = await stage.run(operator.rollout.status());
  expect(status).toMatchObject({
    state: 'aborted',
    cause: 'alarm',
    note: 'errors',
    from: 1,
    to: 2,
  });
});

test('a rollout that has run out is finished for every call, until it is aborted', async () => {
  const { configs, stage, operator } = await rollingOut();
  await stage.advance(HOUR_MS);
  for (const order of ['pause', 'resume'] as const) {
    expect((await stage.run(operator.rollout[order]())).state).toBe('finished');
  }
  expect(configs.head().revision).toBe(2);
  expect((await stage.run(operator.rollout.abort())).state).toBe('aborted');
});

test('finishing twice gives the same answer', async () => {
  const { stage, pipeline, operator } = await rollingOut();
  for (const each of [pipeline, operator]) {
    expect(await stage.run(each.rollout.finish())).toEqual({ state: 'finished', from: 1, to: 2 });
  }
  expect((await stage.run(operator.rollout.status()))?.by).toBe('pipeline');
});

guarantee(
  'an alarm that arrives again or late does not abort a rollout that began after it',
  { without: ['alarm-aborts-a-later-rollout', 'alarm-aborts-a-quick-retry'] },
  async (library) => {
    const { stage, pipeline, operator } = await rollingOut(library);
    const deliver = async (name: string, raisedAt: number) => {
      await stage.run(operator.rollout.abortRecent(0, { name, raisedAt }).catch(() => undefined));
      return (await stage.run(operator.rollout.status()))?.state;
    };
    const raisedAt = stage.clock.wallMs();
    const states = [await deliver('errors', raisedAt)];
    await stage.run(pipeline.publish({ uploads: 3 }, { rollout: HOLDING }));
    states.push(await deliver('errors', raisedAt), await deliver('latency', raisedAt - 60_000));
    await stage.advance(10_000);
    states.push(await deliver('errors', stage.clock.wallMs()));
    return `${states}` === 'aborted,running,running,aborted';
  },
);

test('an abort outlasts the next version, also if its publisher records no outcome', async () => {
  const { configs, stage, pipeline, operator } = await rollingOut();
  await stage.run(operator.rollout.abort());
  await configs.publishes(operator, 3);
  for (const { parentOutcome: _, pk, sk, ...row } of configs.rows('version#')) {
    await stage.table.write({ kind: 'put', item: { ...row, pk: `${pk}`, sk: `${sk}` } });
  }
  const aborted = { outcome: 'rejected', rollout: { state: 'aborted' } };
  expect(await stage.run(pipeline.converged({ version: 2 }))).toMatchObject(aborted);
  const history = await stage.run(pipeline.history());
  expect(history.map(({ rollout }) => rollout)).toEqual([undefined, aborted.rollout, undefined]);
});

/** An operator whose clock is set during the request with this number. */
function steppedOperator(configs: Configs, request: number) {
  const { stage } = configs;
  const process = stage.process('stepped');
  afterRequest(stage, process, request, () => process.clock.stepWall(60_000));
  return { process, rollout: configs.of(process).rollout };
}

for (const [name, request] of Object.entries({ read: 1, write: 2 })) {
  guarantee(
    `a change of a rollout succeeds if the clock is set during its ${name}`,
    { without: 'rollout-asks-for-the-time-once' },
    async (library) => {
      const { configs, stage } = await rollingOut(library);
      const aborting = steppedOperator(configs, request).rollout.abort();
      const end = await stage.run(aborting.then(({ state }) => state).catch(({ code }) => code));
      expect(['aborted', 'clock-unknown']).toContain(end);
      return end === 'aborted';
    },
  );
}

guarantee(
  'pause() leaves a finished rollout alone if the clock is set during its read',
  { without: 'rollout-keeps-an-undated-head' },
  async (library) => {
    const { configs, stage } = await rollingOut(library);
    await stage.advance(30_000);
    const { revision } = configs.head();
    const { state } = await stage.run(steppedOperator(configs, 1).rollout.pause());
    expect(state).toBe('finished');
    return configs.head().revision === revision;
  },
);

guarantee(
  'a change that reads the head again spares a rollout that has begun meanwhile',
  { without: 'rollout-order-hits-the-next-version' },
  async (library) => {
    const { configs, stage, pipeline } = await rollingOut(library);
    const { process, rollout } = steppedOperator(configs, 1);
    process.network.onNext({ kind: 'delay-answer', byMs: 500 });
    const aborting = rollout.abort({ expectedVersion: 2 }).catch(({ code }) => code);
    await stage.advance(100);
    await stage.run(pipeline.publish({ uploads: 3 }, { rollout: HOLDING, supersede: true }));
    expect(await stage.run(aborting)).toBe('rollout-missing');
    return configs.head().rollout?.state === 'running';
  },
);

test('a change of a rollout asks a table that sends no date only twice', async () => {
  const { configs, stage } = await rollingOut();
  stage.dated = false;
  const process = stage.process('undated');
  const aborting = stage.run(configs.of(process).rollout.abort());
  await expect(aborting).rejects.toMatchObject({ code: 'clock-unknown' });
  expect(process.sent).toHaveLength(2);
});
