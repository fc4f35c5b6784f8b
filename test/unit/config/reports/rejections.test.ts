/** The report of a process whose modules read one document with different schemas. */
import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { StandardSchema } from '../../../../lib/core/util/standard-schema.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as asItIs from '../../../mutation/surface.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

const CONTEXT = { getRemainingTimeInMillis: () => 30_000 };

function atMost(limit: number, delay?: () => Promise<void>): StandardSchema {
  const validate = async (value: unknown) => {
    await delay?.();
    return Number(value) <= limit ? { value } : { issues: [{ message: `above ${limit}` }] };
  };
  return { '~standard': { version: 1, vendor: 'test', validate } };
}

/** Version 1 of the document is the number 1. */
async function begin(library: Library = asItIs, mode: 'service' | 'lambda' = 'service') {
  allowWarning('HOLDFAST_CONFIG_REJECTED');
  const stage = new Stage(library);
  const admin = library.config(stage.process('admin').holdfast, 'limit');
  const { holdfast } = stage.process('web', { mode });
  await stage.run(admin.publish(1));
  const open = (schema: StandardSchema | undefined, { report = true } = {}) =>
    library.config(holdfast, 'limit', {
      ...((schema && { schema }) as { schema: StandardSchema }),
      report,
    });
  return {
    stage,
    admin,
    open,
    invoke: (body: () => unknown) => stage.run(holdfast.handler(body)({}, CONTEXT)),
    async follow(schema: StandardSchema, { report = true } = {}) {
      const reader = open(schema, { report });
      await stage.run(reader.ready());
      return reader;
    },
    /** Publishes, and waits until every cache has expired. */
    async publish(value: number): Promise<void> {
      await stage.run(admin.publish(value));
      await stage.advance(6_000);
    },
    async report(afterMs = 100): Promise<string> {
      await stage.advance(afterMs);
      const reports = await stage.run(admin.readers());
      return reports.map(({ state, version }) => `${state} ${version}`).join();
    },
  };
}

guarantee(
  "a polling reader's rejection stands against any schema, until that reader stops",
  {
    without: {
      'acceptance-overwrites-a-rejection': 'stands',
      'rejection-outlives-its-reader': 'ends',
    },
  },
  async (library) => {
    const { stage, open, follow, publish, report } = await begin(library);
    const [strict, other] = [await follow(atMost(10)), await follow(atMost(20))];
    await follow(atMost(100));
    await publish(50);
    other.stop();
    await stage.run(open(atMost(100)).get());
    const stands = (await report()) === 'rejected 2';
    strict.stop();
    return { stands, ends: (await report(6_000)) === 'applied 2' };
  },
);

guarantee(
  'a version is not reported while another schema still checks it',
  { without: 'report-overtakes-a-slow-schema' },
  async (library) => {
    const { stage, follow, publish, report } = await begin(library);
    await follow(atMost(100));
    let checkMs = 0;
    await follow(atMost(10, () => sleep(stage.clock, checkMs)));
    checkMs = 10_000;
    await publish(5);
    const meanwhile = await report();
    expect(await report(10_000)).toBe('applied 2');
    return meanwhile === 'applied 1';
  },
);

test.each(['has stopped', 'does not report'])(
  'a hanging check holds no report back if its reader %s',
  async (how) => {
    const { stage, follow, publish, report } = await begin();
    await follow(atMost(100));
    let checkMs = 0;
    const schema = atMost(10, () => sleep(stage.clock, checkMs));
    const slow = await follow(schema, { report: how === 'has stopped' });
    checkMs = 600_000;
    await publish(5);
    if (how === 'has stopped') slow.stop();
    expect(await report(6_000)).toBe('applied 2');
  },
);

guarantee(
  'a rejection replaces an acceptance of the same millisecond',
  { without: 'rejection-has-the-time-of-an-acceptance' },
  async (library) => {
    const { stage, open, publish, report } = await begin(library);
    const [lenient, strict] = [open(atMost(100)), open(atMost(10))];
    await stage.run(strict.get());
    await publish(50);
    await stage.run(lenient.get().then(() => strict.get()));
    return (await report()) === 'rejected 2';
  },
);

test('a function whose modules disagree writes its rejection once', async () => {
  const { stage, admin, open, invoke, publish } = await begin(asItIs, 'lambda');
  const readers = [atMost(100), atMost(10), atMost(20), undefined].map((schema) => open(schema));
  const serve = async () => {
    await invoke(async () => {
      for (const reader of readers) await reader.get().then(() => sleep(stage.clock, 50));
    });
    return stage.run(admin.readers());
  };
  await publish(50);
  const first = await serve();
  expect(first).toMatchObject([{ state: 'rejected', version: 2, runningVersion: 1 }]);
  expect(await serve()).toEqual(first);
});

guarantee(
  'a rejection stands against a schema that its invocation builds later',
  { without: 'later-schema-of-an-invocation-wins' },
  async (library) => {
    const { stage, open, invoke, publish, report } = await begin(library, 'lambda');
    await publish(50);
    await invoke(async () => {
      await open(atMost(10)).get();
      await sleep(stage.clock, 50);
      await open(atMost(100)).get();
    });
    return (await report()) === 'rejected 2';
  },
);

for (const mode of ['service', 'lambda'] as const) {
  guarantee(
    `a program with a schema for each request recovers at its next request, in ${mode} mode`,
    { without: 'rejection-outlives-its-request' },
    async (library) => {
      const { stage, open, invoke, publish, report } = await begin(library, mode);
      const serve = (limit: number) => {
        const read = () => open(atMost(limit)).get();
        return mode === 'lambda' ? invoke(read) : stage.run(read());
      };
      await publish(50);
      await serve(10);
      expect(await report()).toBe('rejected 2');
      await serve(100);
      return (await report()) === 'applied 2';
    },
  );
}

guarantee(
  'a rejection ends with its version, although its reader never reads again',
  { without: 'rejection-outlives-its-version' },
  async (library) => {
    const { stage, open, follow, publish, report } = await begin(library);
    await follow(atMost(100));
    await publish(50);
    await stage.run(open(atMost(10)).get());
    await publish(5);
    return (await report()) === 'applied 3';
  },
);

test('a rejection that nobody repeats ends after five minutes', async () => {
  const { stage, open, follow, publish, report } = await begin();
  await follow(atMost(100));
  await publish(50);
  await stage.run(open(atMost(10)).get());
  expect(await report(290_000)).toBe('rejected 2');
  expect(await report(20_000)).toBe('applied 2');
});

test("a rejection for a rollout's users stands beside a reader on the old version", async () => {
  const { stage, admin, open, follow, report } = await begin();
  await follow(atMost(100));
  await stage.run(admin.publish(50, { rollout: { steps: [{ percent: 1, forMs: 600_000 }] } }));
  expect(await report(6_000)).toBe('applied 1');
  await stage.run(open(atMost(10)).valueFor('ada'));
  expect(await report(6_000)).toBe('rejected 2');
  await stage.run(admin.rollout.abort());
  expect(await report(6_000)).toBe('applied 1');
});
