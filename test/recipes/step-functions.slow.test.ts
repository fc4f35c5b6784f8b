import { createRequire } from 'node:module';
import { describe, expect, test } from 'vitest';
import { captureWarnings } from '../support/stage/warnings.ts';
import { applyEdit } from './load.ts';
import { machineOf, PAGE, Workflow, type WorkflowOptions } from './workflow.ts';

/** The package has no types. */
const validate: (definition: object) => { isValid: boolean; errors: unknown[] } = createRequire(
  import.meta.url,
)('asl-validator');

const MINUTE_MS = 60_000;
const work: WorkflowOptions['work'] = ({ sleep }, _, signal) => sleep(MINUTE_MS, signal);
const edited = (find: string, replace: string) => applyEdit(PAGE, { find, replace });

/** Too few retries, and none for a throttled function. */
const FEW_RETRIES = edited('"MaxAttempts": 6 }', '"MaxAttempts": 3 }').replace(
  /.*TooMany.*\n/g,
  '',
);

test('the definition is valid, unlike one with a misspelled function or state', () => {
  expect(validate(machineOf(PAGE))).toMatchObject({ isValid: true, errors: [] });
  expect(validate(machineOf(edited('States.UUID', 'States.Uuid'))).isValid).toBe(false);
  expect(validate(machineOf(edited('"Recover": {', '"Other": {'))).isValid).toBe(false);
});

test('an owner consists of the name of its execution, however long, and a UUID', async () => {
  const workflow = new Workflow({ work });
  void workflow.execution('n'.repeat(80)).run();
  await workflow.table.clock.advance(1_000);
  expect(await workflow.owners()).toEqual([expect.stringMatching(/^n{80}\/.{36}$/)]);
});

describe('the iterations of a Map state', () => {
  async function mostScanning(page: string) {
    const workflow = new Workflow({ page, work });
    const iterations = Array.from({ length: 25 }, () => workflow.execution('map'));
    expect(await workflow.run(...iterations)).toEqual(iterations.map(() => 'succeeded'));
    return workflow.mostScanning;
  }

  test('keep to the limit', async () => expect(await mostScanning(PAGE)).toBe(10));

  test('share one claim with the execution as owner, and a scan without a lock', async () => {
    const page = withoutLock(edited('"$.claim.owner"', '"$$.Execution.Id"'));
    expect(await mostScanning(page)).toBe(25);
  });
});

function withoutLock(page: string): string {
  return page.replace(/holdfast\.lock\(`scans.*?\.using/g, '((body) => body({}))');
}

describe('a scan of 45 seconds with a timeout of a minute, which crashes once,', () => {
  async function results(page: string) {
    const seen = new Set<string>();
    for (const crashMs of [0, 1_000, 5_000, 15_000, 19_000, 22_000, 35_000, 42_000, 45_000]) {
      let starts = 0;
      const workflow = new Workflow({
        page,
        timeoutMs: MINUTE_MS,
        work: ({ sleep }) => (++starts === 1 ? sleep(crashMs).then(() => 'crash') : sleep(45_000)),
      });
      const [result] = await workflow.run(workflow.execution('crashing'));
      seen.add(`${result} after ${starts} starts`);
    }
    return [...seen];
  }

  test('succeeds at its first retry', async () => {
    expect(await results(PAGE)).toEqual(['succeeded after 2 starts']);
  });

  test('can fail its execution with a short interval', async () => {
    captureWarnings();
    const page = edited('"IntervalSeconds": 70', '"IntervalSeconds": 20');
    expect(await results(page)).toContain('ScanFailed after 3 starts');
  });
});

describe('a failed execution releases its claim, and its redrive', () => {
  async function redrive(page: string) {
    let isBroken = true;
    const workflow = new Workflow({
      page,
      limit: 1,
      work: (...given) => (isBroken ? Promise.reject(new Error('a bug')) : work(...given)),
    });
    const failed = workflow.execution('failed');
    for (let run = 0; run < 2; run += 1) expect(await workflow.run(failed)).toEqual(['ScanFailed']);
    expect(await workflow.owners()).toEqual([]);
    isBroken = false;
    const [, result] = await workflow.run(workflow.execution('other'), failed);
    expect(workflow.mostScanning).toBe(1);
    return result;
  }

  test('waits for a new one', async () => expect(await redrive(PAGE)).toBe('succeeded'));

  test('fails again if the last state always fails', async () => {
    expect(await redrive(edited('restarts >= 10', 'true'))).toBe('ScanFailed');
  });
});

describe('the function of a stopped execution', () => {
  async function mostScanning(page: string, next: 'redrive' | 'other', afterMs = 0) {
    const workflow = new Workflow({ page, limit: 1, work });
    const { clock } = workflow.table;
    const stopped = workflow.execution('stopped');
    void stopped.run();
    await clock.advance(5_000);
    stopped.stop();
    void workflow.functions.get('cleanUp')?.invoke({ detail: { executionArn: stopped.arn } });
    await clock.advance(afterMs);
    const execution = next === 'redrive' ? stopped : workflow.execution(next);
    expect(await workflow.run(execution)).toEqual(['succeeded']);
    return workflow.mostScanning;
  }

  test.each([
    ['other', 0],
    ['redrive', 0],
    ['redrive', 60 * MINUTE_MS],
  ] as const)('runs alone: %s after %i ms', async (next, afterMs) => {
    expect(await mostScanning(PAGE, next, afterMs)).toBe(1);
  });

  test('overlaps its redrive with a scan without a lock', async () => {
    expect(await mostScanning(withoutLock(PAGE), 'redrive')).toBe(2);
  });

  test('overlaps another execution with a cleanUp that releases at once', async () => {
    const cleanUp =
      'holdfast.handler(({ detail }) => scans.release({ owner: detail.executionArn }))';
    const page = applyEdit(edited('"$.claim.owner"', '"$$.Execution.Id"'), {
      find: 'export const release',
      replace: `export const cleanUp = ${cleanUp};\nexport const release`,
    });
    expect(await mostScanning(page, 'other')).toBe(2);
  });
});

test('`recover` keeps the claim while an earlier invocation still scans', async () => {
  const ownersLeft = async (page: string) => {
    const workflow = new Workflow({ page, work });
    const { clock } = workflow.table;
    const invoke = async (name: string, event: object) =>
      workflow.functions.get(name)?.invoke(event);
    const claim = await clock.run(invoke('acquire', { owner: 'stopped' }));
    void invoke('scan', { claim });
    await clock.advance(5_000);
    await expect(clock.run(invoke('recover', { claim }))).rejects.toThrow();
    return workflow.owners();
  };
  expect(await ownersLeft(PAGE)).toEqual(['stopped']);
  expect(await ownersLeft(withoutLock(PAGE))).toEqual([]);
});

describe('30 executions in an account with a concurrency of 10', () => {
  async function results(page: string) {
    const workflow = new Workflow({ page, concurrency: 10, work });
    const executions = Array.from({ length: 30 }, (_, index) => workflow.execution(`${index}`));
    return [...new Set(await workflow.run(...executions))];
  }

  test('all succeed', async () => expect(await results(PAGE)).toEqual(['succeeded']));

  test('fail with too few retries', async () => {
    expect(await results(FEW_RETRIES)).toContain('Lambda.TooManyRequestsException');
  });
});

describe('in an outage of three minutes, a waiting execution', () => {
  async function result(page: string) {
    captureWarnings();
    const workflow = new Workflow({ page, work });
    for (const { network } of workflow.functions.values()) {
      network.isolate();
      workflow.table.clock.startTimer(3 * MINUTE_MS, () => network.heal());
    }
    return (await workflow.run(workflow.execution('waiting')))[0];
  }

  test('keeps waiting', async () => expect(await result(PAGE)).toBe('succeeded'));

  test('gives up with too few retries', async () => {
    expect(await result(FEW_RETRIES)).toBe('StoreUnavailableError');
  });
});

test('an execution whose lease is too short stops after ten restarts', async () => {
  const owners = new Set<string>();
  const workflow = new Workflow({
    page: edited('1_200_000', '1_000'),
    work: async (_, owner) => {
      owners.add(owner);
      throw new Error('a bug');
    },
  });
  expect(await workflow.run(workflow.execution('short'))).toEqual(['ScanFailed']);
  expect(owners.size).toBe(11);
});

test.each([
  ['the printed lease', 1, PAGE],
  ['the default lease', 2, edited(', { leaseMs: 60_000 }', '')],
])('in an outage of 30 seconds, a scan with %s runs %i times', async (_, expected, page) => {
  captureWarnings();
  let runs = 0;
  const workflow = new Workflow({
    page,
    work: (...given) => {
      runs += 1;
      return work(...given);
    },
  });
  for (const { network } of workflow.functions.values()) {
    workflow.table.clock.startTimer(15_000, () => network.isolate());
    workflow.table.clock.startTimer(45_000, () => network.heal());
  }
  expect(await workflow.run(workflow.execution('scanning'))).toEqual(['succeeded']);
  expect(runs).toBe(expected);
});
