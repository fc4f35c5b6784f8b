/** The recipe "Reassign a dead worker's jobs", in its two forms. */
import { describe, expect, test } from 'vitest';
import { group } from '../../lib/group/index.ts';
import type { Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { IS_SHORT_BUILD } from '../support/runner/short-build.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { findBlock } from './blocks.ts';
import { type Job, JobFleet, PLACES, type Program } from './job-fleet.ts';
import type { Edit } from './load.ts';
import { FIRST_SEED, SEEDS } from './promise.ts';

// A run is long, so the short build has one seed, and one wrong program for each violation.
const seeds = Array.from({ length: IS_SHORT_BUILD ? 1 : SEEDS }, (_, index) => FIRST_SEED + index);
const timeout = 10_000 * SEEDS + 30_000;
const STRANDED = 'a job is stranded';
const TWICE = 'a job is finished twice';

const LOOP = `while (!signal.aborted) {
    await reassign().catch(console.error);
    await setTimeout(5_000, undefined, { signal });
  }`;
const WATCH = `for await (const event of require('holdfast/group').group(holdfast, 'workers').watch({ signal }))`;
const HANDLER = 'holdfast.handler(reassign)';
const CHECK = 'if (job?.worker === worker && !job.isDone)';
const subscribe = (reaction: string) =>
  `holdfast.handler(require('holdfast/functions').onChanges({ 'group.member-left': ${reaction} }))`;
const moveJobsOf = (id: string) =>
  `dispatcher(holdfast, async () => (await listOpenJobs()).filter(({ worker }) => worker === ${id})).reassign()`;

const WRONG: readonly (Program & { title: string; seed: number; violation: string })[] = [
  {
    title: 'watch() inside lead()',
    form: 'leader',
    formEdit: {
      find: LOOP,
      replace: `${WATCH} if (event.type === 'expired' || event.type === 'left') await ${moveJobsOf('event.member.id')}.catch(console.error);`,
    },
    seed: 1,
    violation: STRANDED,
  },
  {
    title: 'a leader that compares at each event of watch(), without a timer',
    form: 'leader',
    formEdit: { find: LOOP, replace: `${WATCH} await reassign().catch(console.error);` },
    seed: 2,
    violation: STRANDED,
  },
  {
    title: "a subscriber that moves the jobs of the event's member",
    form: 'lambda',
    formEdit: { find: HANDLER, replace: subscribe(`({ member }) => ${moveJobsOf('member')}`) },
    seed: 3,
    violation: STRANDED,
  },
  {
    title: 'a function without a schedule',
    form: 'lambda',
    lacksSchedule: true,
    seed: 5,
    violation: STRANDED,
  },
  {
    title: 'a function inside onChanges',
    form: 'lambda',
    formEdit: { find: HANDLER, replace: subscribe('reassign') },
    seed: 5,
    violation: STRANDED,
  },
  {
    title: 'a worker that checks its signal, not the job',
    form: 'leader',
    checksSignal: true,
    coreEdit: { find: CHECK, replace: CHECK.replace('(', '(set.isDone || ') },
    seed: 12,
    violation: TWICE,
  },
  {
    title: 'a move that stores the listed job again',
    form: 'leader',
    coreEdit: {
      find: 'change(job, { worker: heirs.owner(job.id).id })',
      replace: "db.transact((tx) => tx.put('jobs', { ...job, worker: heirs.owner(job.id).id }))",
    },
    seed: 7,
    violation: TWICE,
  },
  {
    title: "a change that doesn't check the job's worker",
    form: 'leader',
    coreEdit: { find: CHECK, replace: 'if (!job.isDone)' },
    seed: 3,
    violation: 'a former worker finishes a job',
  },
];

describe.each([
  { form: 'leader', hastySeed: 1 },
  { form: 'lambda', hastySeed: 19 },
] as const)('the reassignment of jobs by a $form', ({ form, hastySeed }) => {
  test('strands no job, and finishes none twice', { timeout }, async ({ annotate }) => {
    captureWarnings();
    const totals: Record<string, number> = {};
    for (const seed of seeds) {
      const { violations, counts } = await new JobFleet(seed, { form }).runFaults();
      expect([...violations], `seed ${seed}`).toEqual([]);
      for (const [name, count] of Object.entries(counts))
        totals[name] = (totals[name] ?? 0) + count;
    }
    // `--reporter=verbose` shows this.
    await annotate(JSON.stringify(totals));
  });

  test('moves no job after an outage without a death', { timeout }, async () => {
    captureWarnings();
    for (const seed of seeds) {
      const { violations } = await new JobFleet(seed, { form }).runOutage();
      expect([...violations], `seed ${seed}`).toEqual([]);
    }
  });

  test("moves living workers' jobs after an outage without its pause", async () => {
    captureWarnings();
    const formEdit = { find: ', () => setTimeout(10_000)', replace: '' };
    const { violations } = await new JobFleet(hastySeed, { form, formEdit }).runOutage();
    expect([...violations]).toEqual(["a living worker's job has moved"]);
  });
});

const isFirstOfItsKind = (program: (typeof WRONG)[number]) =>
  program === WRONG.find(({ violation }) => violation === program.violation);
const CONTROLS = IS_SHORT_BUILD ? WRONG.filter(isFirstOfItsKind) : WRONG;

test.each(CONTROLS)('a wrong reassignment is exposed: $title', async (program) => {
  captureWarnings();
  const { violations, counts } = await new JobFleet(program.seed, program).runFaults();
  expect([...violations]).toContain(program.violation);
  expect(counts.moves, 'a program that never moves a job proves nothing').toBeGreaterThan(0);
});

describe('one round of reassign', () => {
  type Core = {
    dispatcher(holdfast: Holdfast, list: () => Promise<Job[]>): { reassign(): Promise<void> };
  };

  /** Gives twenty jobs to the worker `gone`, which isn't in the group. */
  async function prepare(edit?: Edit) {
    const table = new VirtualTable({ tables: { jobs: ['id'] } });
    const { tables } = table.engine;
    const jobs = Array.from({ length: 20 }, (_, index) => ({ id: `job-${index}`, worker: 'gone' }));
    for (const { id, worker } of jobs) {
      tables.write({ kind: 'put', table: 'jobs', item: { id: { S: id }, worker: { S: worker } } });
    }
    const { holdfast, network } = table.process('dispatcher');
    const { dispatcher } = await findBlock<Core>(PLACES.core, edit)();
    const { reassign } = dispatcher(holdfast, async () => jobs);
    const isUnmoved = (item: object) => JSON.stringify(item).includes('"gone"');
    return {
      clock: table.clock,
      network,
      reassign: () => table.clock.run(reassign()),
      join: (id: string) => group(table.process(id).holdfast, 'workers').join({ id }),
      countUnmoved: () => tables.itemsOf('jobs').filter(isUnmoved).length,
    };
  }

  test('throws no-member while no worker can take a job, and the next round moves them', async () => {
    const { clock, reassign, join, countUnmoved } = await prepare();
    await expect(reassign()).rejects.toMatchObject({ code: 'no-member' });
    await clock.run(join('heir'));
    await reassign();
    expect(countUnmoved()).toBe(0);
  });

  test.each([
    { title: 'moves the other jobs', unmoved: 1 },
    {
      title: 'strands the other jobs without its catch',
      edit: { find: '.catch((error) => errors.push(error))', replace: '' },
      unmoved: 20,
    },
  ])("$title if the first can't be updated, and throws", async ({ edit, unmoved }) => {
    const { clock, network, reassign, join, countUnmoved } = await prepare(edit);
    await clock.run(join('heir'));
    network.onEvery({ kind: 'reject', reason: 'unavailable' }, ({ request }) =>
      JSON.stringify(request).includes('"job-0"'),
    );
    await expect(reassign()).rejects.toMatchObject({ code: 'store-unavailable' });
    expect(countUnmoved()).toBe(unmoved);
  });

  test.each([
    { title: 'keeps its other jobs', movesAll: false },
    {
      title: 'loses jobs without a fresh view for each',
      edit: { find: '(await listAlive()).has(job.worker)', replace: 'alive.has(job.worker)' },
      movesAll: true,
    },
  ])('a worker that returns meanwhile $title', async ({ edit, movesAll }) => {
    const { clock, reassign, join, countUnmoved } = await prepare(edit);
    await clock.run(join('heir'));
    clock.startTimer(200, () => void join('gone'));
    await reassign();
    if (movesAll) expect(countUnmoved()).toBe(0);
    else expect(countUnmoved()).toSatisfy((count: number) => count > 10 && count < 20);
  });
});
