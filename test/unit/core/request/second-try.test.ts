/** Calls that ask only once, and whose check of a session fails. */
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../../../lib/index.ts';
import type { ScriptedFault } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { isForSession } from '../../../support/stage/request-name.ts';
import { Stage } from '../../../support/stage/stage.ts';

type Options = { readonly timeoutMs?: number };
/** Takes something, and returns a call that tells if another process finds it free. */
type Scene = (
  library: Library,
  worker: Holdfast,
) => Promise<(next: Holdfast, options: Options) => Promise<boolean>>;

const FAULTS: readonly ScriptedFault[] = [
  { kind: 'drop' },
  { kind: 'reject', reason: 'throttled' },
];

function succeeds(call: Promise<unknown>, refusal: string): Promise<boolean> {
  return call.then(
    () => true,
    (error) => (error.code === refusal ? false : Promise.reject(error)),
  );
}

function withName(
  ask: (hosts: ReturnType<Library['names']>, options: Options) => Promise<boolean>,
) {
  const scene: Scene = async ({ names }, worker) => {
    await names(worker, 'hosts').claim('db', {
      owner: 'a',
      under: await worker.lock('a').acquire(),
    });
    return (next, options) => ask(names(next, 'hosts'), options);
  };
  return scene;
}

function withExport(call: 'adopt' | 'releaseExport'): Scene {
  return async (library, worker) => {
    const exported = await library.exportHold(await worker.lock('a').acquire(), {
      leaseMs: 900_000,
    });
    await library.adopt(worker, exported, { repeatable: true });
    return (next, options) => succeeds(library[call](next, exported, options), 'export-busy');
  };
}

const SCENES: Record<string, Scene> = {
  resolve: withName(async (hosts, options) => !(await hosts.resolve('db', options))),
  list: withName(async (hosts, options) => (await hosts.list(options)).length === 0),
  claim: withName((hosts, options) =>
    succeeds(hosts.claim('db', { owner: 'b', ...options }), 'name-taken'),
  ),
  adopt: withExport('adopt'),
  releaseExport: withExport('releaseExport'),
  async slots({ slots }, worker) {
    await slots(worker, 'workers', { size: 1 }).acquire();
    return (next, options) =>
      succeeds(slots(next, 'workers', { size: 1 }).acquire(options), 'slots-full');
  },
  async 'a try for several locks'({ locks }, worker) {
    await worker.lock('a').acquire();
    return async (next, options) => (await locks(next, ['a', 'b']).tryAcquire(options)).acquired;
  },
  async tryUpgrade({ readWriteLock }, worker) {
    await readWriteLock(worker, 'a').read.acquire();
    return async (next, options) => {
      const reading = await readWriteLock(next, 'a').read.acquire();
      return (await reading.tryUpgrade(options)) !== undefined;
    };
  },
  async resize({ semaphore }, worker) {
    await semaphore(worker, 'a', { permits: 3 }).acquire({ permits: 2 });
    return (next, options) =>
      succeeds(semaphore(next, 'a', { permits: 3 }).resize(1, options), 'permits-held');
  },
};

async function begin(library: Library, scene: Scene, { dies }: { readonly dies: boolean }) {
  const stage = new Stage(library);
  const [worker, next] = await stage.processes('worker', 'next');
  const ask = await stage.run(scene(library, worker.holdfast));
  await stage.advance(30_000);
  if (dies) worker.die();
  await stage.advance(60_000);
  return {
    clock: stage.clock,
    network: next.network,
    isFree: (options = {}) => stage.run(ask(next.holdfast, options)),
  };
}

for (const [name, scene] of Object.entries(SCENES)) {
  guarantee(
    `${name} takes a dead holder for dead despite one failed check`,
    { without: 'failed-check-dropped' },
    async (library) => {
      for (const fault of FAULTS) {
        for (const options of [{}, { timeoutMs: 2_000 }]) {
          const { network, isFree } = await begin(library, scene, { dies: true });
          const line = network.onNext(fault, isForSession);
          const wasFree = await isFree(options);
          expect(line.hit).toBe(true);
          if (!wasFree) return false;
        }
      }
      return true;
    },
  );
}

for (const name of ['resolve', 'list', 'claim', 'adopt', 'tryUpgrade', 'resize']) {
  guarantee(
    `${name} answers within a short timeout although a session stays silent`,
    { without: 'second-try-outlasts-its-call' },
    async (library) => {
      const { network, isFree } = await begin(library, SCENES[name] as Scene, { dies: false });
      network.onEvery({ kind: 'drop' }, isForSession);
      return (await isFree({ timeoutMs: 2_000 }).catch((error) => error.code)) === false;
    },
  );
}

for (const name of ['resolve', 'list']) {
  guarantee(
    `${name} answers within 3 s if an outage begins at its check of a session`,
    { without: { 'second-try-reads-the-hold': 'answersInTime' } },
    async (library) => {
      const answers: { readonly wasFree: unknown; readonly tookMs: number }[] = [];
      for (const fault of FAULTS) {
        const scene = SCENES[name] as Scene;
        const { clock, network, isFree } = await begin(library, scene, { dies: false });
        let hasBegun = false;
        network.onEvery(fault, (call) => {
          hasBegun ||= isForSession(call);
          return hasBegun;
        });
        const startMs = clock.monotonicMs();
        const wasFree = await isFree().catch((error) => error.code);
        expect(hasBegun).toBe(true);
        answers.push({ wasFree, tookMs: clock.monotonicMs() - startMs });
      }
      return {
        answersTaken: answers.every(({ wasFree }) => wasFree === false),
        answersInTime: answers.every(({ tookMs }) => tookMs <= 3_000),
      };
    },
  );
}

guarantee(
  'a worker whose time is nearly up takes the next slot instead of checking again',
  { without: 'second-try-without-time' },
  async (library) => {
    const stage = new Stage(library);
    stage.travelMs = 75;
    const [worker, next] = await stage.processes('worker', 'next');
    const slotsOf = (holdfast: Holdfast) => library.slots(holdfast, 'workers', { size: 4 });
    await stage.run(slotsOf(worker.holdfast).acquire());
    await stage.advance(30_000);
    worker.die();
    await stage.advance(60_000);
    next.network.onNext({ kind: 'drop' }, isForSession);
    return stage.run(
      succeeds(slotsOf(next.holdfast).acquire({ timeoutMs: 400 }), 'store-unavailable'),
    );
  },
);

guarantee(
  'a long list beside silent sessions keeps its timeout, and takes one check longer without one',
  { without: 'every-silent-session-asked-twice' },
  async (library) => {
    const stage = new Stage(library);
    const reader = stage.process('reader');
    const claims = Array.from({ length: 70 }, async (_, index) => {
      const { holdfast } = stage.process(`worker ${index}`);
      const under = await holdfast.lock(`${index}`).acquire();
      await library.names(holdfast, 'hosts').claim(`${index}`, { owner: 'a', under });
    });
    await stage.run(Promise.all(claims));
    await stage.advance(30_000);
    reader.network.onEvery({ kind: 'drop' }, isForSession);
    const hosts = library.names(reader.holdfast, 'hosts');
    expect(await stage.run(hosts.list({ timeoutMs: 3_300 }))).toHaveLength(70);
    await stage.advance(5_000);
    const startMs = stage.clock.monotonicMs();
    await stage.run(hosts.list());
    return stage.clock.monotonicMs() - startMs < 4_500;
  },
);

describe('a check that keeps failing', () => {
  test.each(Object.entries(SCENES))(
    'leaves the refusal of %s after two tries',
    async (_, scene) => {
      const { network, isFree } = await begin(await loadLibrary(), scene, { dies: true });
      let checks = 0;
      const isCheck: typeof isForSession = (call) => isForSession(call) && ++checks > 0;
      network.onEvery({ kind: 'reject', reason: 'throttled' }, isCheck);
      expect(await isFree()).toBe(false);
      expect(checks).toBe(2);
    },
  );
});
