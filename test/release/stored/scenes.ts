/** Runs the features in virtual time: on a release to write its rows, and on today's code to open them. */
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Interceptor } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';
import type { Contents } from './dump.ts';
import { DAY_MS, type Feature, MINUTE_MS, type Scene, TABLE, TABLES } from './feature.ts';
import { candidateOf, FEATURES } from './features.ts';

/** Between two due times of a job that runs every five minutes. */
const DUMPED_AT = Date.parse('2030-03-17T19:02Z');

export type Rows = Omit<Contents, 'files'>;

/** Lets a release use each feature, and returns the table with its processes at work. */
export async function writeFeatures(library: Library): Promise<Rows> {
  const stage = new Stage(library, TABLES);
  const scene = sceneOf(stage, library);
  const until = (beforeMs: number) => scene.sleep(DUMPED_AT - beforeMs - scene.now());
  const isolate = async (instance: object, durationMs: number) => {
    const { network } = instance as Process;
    network.isolate();
    await scene.sleep(durationMs);
    network.heal();
  };
  const writing = Object.entries(FEATURES).map(
    async ([name, { leadMs = 2 * MINUTE_MS, write }]) => {
      await until(leadMs);
      const answers = await write({ ...scene, isolate, awaitLastSecond: () => until(1_000) });
      if (scene.now() > DUMPED_AT) throw new Error(`${name} needs a longer leadMs`);
      return [name, answers ?? null] as const;
    },
  );
  const answers = Object.fromEntries(await stage.run(Promise.all(writing), DAY_MS));
  await stage.advance(DUMPED_AT - scene.now());
  const tables = [TABLE, ...Object.keys(TABLES)].map((name) => [name, stage.tables.itemsOf(name)]);
  return { dumpedAt: DUMPED_AT, answers, tables: Object.fromEntries(tables) };
}

export interface Opening {
  readonly library: Library;
  /** The release that has written the rows. */
  readonly release: string;
  readonly rows: Rows;
  /** @default those of format 1 */
  readonly features?: Readonly<Record<string, Pick<Feature, 'open'>>>;
  /** The time between the dump and the start of today's processes. @default 0 */
  readonly downMs?: number;
  /** Gets each response of the table. */
  readonly onResult?: (result: object) => void;
}

/**
 * Puts the rows into a new table, and lets today's code go on with each feature that they have
 * answers for. Returns the errors, by feature.
 */
export async function openFeatures(opening: Opening): Promise<Record<string, unknown>> {
  const { library, release, rows, features = FEATURES, downMs = 0, onResult } = opening;
  const stage = new Stage(library, TABLES);
  await stage.advance(rows.dumpedAt - stage.clock.wallMs());
  for (const [table, items] of Object.entries(rows.tables)) {
    for (const item of items) stage.tables.write({ kind: 'put', table, item });
  }
  await stage.advance(downMs);
  const atTable: Interceptor = async (_, next) => {
    const result = await next();
    onResult?.(result);
    return result;
  };
  const errors: Record<string, unknown> = {};
  const continuing = Object.entries(rows.answers).map(async ([name, answers], index) => {
    const started: Process[] = [];
    const start: Scene['start'] = (label, options) => {
      // A label also seeds the ids of its process, so no two features may share one.
      const process = stage.process(`${label}.${index}`, { ...options, atTable });
      started.push(process);
      return process;
    };
    const { holdfast } = start('today');
    const facts = { isFresh: downMs === 0, candidate: candidateOf(release) };
    try {
      if (features[name] === undefined)
        throw new Error('the dump has this feature, so keep its test');
      await features[name].open({ ...sceneOf(stage, library), start, holdfast, ...facts }, answers);
    } catch (error) {
      errors[name] = error;
    }
    // Their heartbeats would slow down a feature that waits for weeks.
    for (const process of started) process.die();
  });
  await stage.run(Promise.all(continuing), 100 * DAY_MS);
  return errors;
}

function sceneOf(stage: Stage, library: Library): Scene {
  return {
    library,
    start: (label, options) => stage.process(label, options),
    sleep: (durationMs) => sleep(stage.clock, durationMs),
    now: () => stage.clock.wallMs(),
  };
}
