import { Holdfast } from '../../lib/api/holdfast.ts';
import { sleep } from '../../lib/core/util/clock.ts';
import { consumeOnce } from '../../lib/integrations/sqs/index.ts';
import { withSockets } from '../../test/support/stage/sockets.ts';
import { compareTimes, type Times } from '../common/peer-times.ts';
import { createPowertoolsStore } from '../common/powertools-store.ts';
import { atMost, exactly, type Figure, type Section } from '../common/report.ts';
import { MODEL, World } from '../fleet-size/world.ts';
import {
  createWork,
  drawBatch,
  type Handler,
  REPORTING_QUEUES,
  SHAPES,
  type Shape,
  timeBatch,
} from './batches.ts';
import * as peer from './functions/powertools.ts';

/** The default of the SDK's client, and of Holdfast's. */
const SOCKETS = 50;

export const model: Section = {
  name: 'model',
  async run(scale) {
    process.env.HOLDFAST_REPORTING_QUEUES = REPORTING_QUEUES;
    const rounds = scale === 'quick' ? 5 : 41;
    const figures: Figure[] = [];
    for (const [name, shape] of Object.entries(SHAPES)) {
      const { ratioMax, timed } = shape;
      const { times, writeUnits } = await measure(shape, rounds);
      const judge = (ratio: number) =>
        ratioMax && scale === 'full' ? atMost(ratio, ratioMax) : undefined;
      figures.push(...compareTimes(name, times, judge));
      const value = writeUnits[0] / writeUnits[1];
      const target = timed === undefined ? exactly(value, 1) : undefined;
      figures.push({ name: `${name}: ratio of write units`, value, unit: 'times', target });
    }
    return {
      title: 'The time of a batch beside Powertools',
      method: `${MODEL}; ${SOCKETS} connections each; medians of ${rounds} random batches`,
      figures,
    };
  },
};

async function measure(shape: Shape, rounds: number) {
  const world = new World(1);
  const clock = world.clock.clientClock();
  const connect = () => withSockets(world.connect(clock), SOCKETS);
  const newWork = () => createWork((ms) => sleep(clock, ms));
  const random = world.random.fork('holdfast');
  const holdfast = new Holdfast({ mode: 'lambda', engine: connect(), clock, random });
  const handlers: Handler[] = [
    holdfast.handler(consumeOnce(holdfast, 'ship', newWork(), { id: (parcel) => parcel.id })),
    peer.createHandler(newWork(), createPowertoolsStore(world, connect())),
  ];
  const times: Times = [[], []];
  const writeUnits: [number, number] = [0, 0];
  const { error } = console;
  // Holdfast logs each throw of the work.
  console.error = () => {};
  for (let round = 0; round < rounds; round += 1) {
    const batch = drawBatch(shape, world.random);
    for (const at of [0, 1] as const) {
      world.capacity.reset();
      const timing = timeBatch(handlers[at] as Handler, batch, shape, () => clock.monotonicMs());
      times[at].push(await world.clock.run(timing));
      writeUnits[at] += world.capacity.bill().writeUnits;
    }
  }
  console.error = error;
  return { times, writeUnits };
}
