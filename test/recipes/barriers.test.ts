import type { Barrier, DoubleBarrier, Latch } from '../../lib/api/recipes.ts';
import { isHoldfastError } from '../../lib/index.ts';
import { promise } from './promise.ts';
import type { World } from './world.ts';

type Party = (id: string) => Promise<void>;

const faults = { duplicated: 0.3, 'stale-read': 0.3 };
const IDS = ['worker-1', 'worker-2'];

/** Restores a name that is the same for all runs. */
const fixedName = (prefix: string, name: string) => ({
  find: `\`${prefix}/\${runId}\``,
  replace: `'${name}'`,
  violation: 'passed alone',
});

async function checkTimesOut(world: World, wait: Promise<unknown>): Promise<void> {
  const outcome = await wait.catch((error: unknown) => error);
  world.check(isHoldfastError(outcome, 'acquire-timeout'), 'passed alone');
}

promise<Latch>(
  'the parts of an aborted import do not count for the next import',
  { names: ['parts', 'runId'], faults, controls: [fixedName('import', 'import/42')] },
  async (world, recipe) => {
    await recipe(world.process('aborted')).countDown('part-1');
    const parts = recipe(world.process('next'));
    await parts.countDown('part-2');
    await checkTimesOut(world, parts.wait({ timeoutMs: 2_000 }));
  },
);

promise<Barrier>(
  'the rounds of an aborted training are not open for the next training',
  { names: ['epochs'], faults, controls: [fixedName('training', 'training/9')] },
  async (world, recipe) => {
    const aborted = recipe(world.process('aborted'));
    await Promise.all(IDS.map((id) => aborted.arrive({ id, round: 0 })));
    const next = recipe(world.process('next'));
    await checkTimesOut(world, next.arrive({ id: 'worker-1', round: 0, timeoutMs: 2_000 }));
  },
);

promise<DoubleBarrier>(
  'the parties of an aborted load test are not inside the next one',
  { names: ['test', 'load'], faults, controls: [fixedName('load-test', 'load-test')] },
  async (world, recipe) => {
    const aborted = recipe(world.process('aborted'));
    await Promise.all(IDS.map((id) => aborted.enter({ id })));
    const next = recipe(world.process('next'));
    await checkTimesOut(world, next.enter({ id: 'worker-1', timeoutMs: 2_000 }));
  },
);

promise<Party>(
  'a party of a load test stops waiting for one that has died inside',
  {
    names: ['load', 'test'],
    faults,
    controls: [{ find: ', timeoutMs: 600_000', replace: '', violation: 'still waiting' }],
  },
  async (world, recipe) => {
    const start = (id: string) => {
      const { holdfast, kill } = world.process(id);
      const log = () => {
        if (id !== 'doomed') return;
        kill();
        throw new Error('killed');
      };
      const load = recipe({ holdfast, runId: 'shared', console: { log } });
      return load(id).catch((error: unknown) => error);
    };
    void start('doomed');
    const outcome = await Promise.race([start('survivor'), world.sleep(620_000)]);
    world.check(isHoldfastError(outcome, 'acquire-timeout'), 'still waiting');
  },
);
