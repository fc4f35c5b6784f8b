import type { Holdfast } from '../../lib/index.ts';
import { Stage } from '../../test/support/stage/stage.ts';
import { exactly, type Figure } from '../common/report.ts';

/** The first call of a function, and the state of the table that it finds. */
export interface ColdCall {
  readonly name: string;
  /** Round trips before the result. */
  readonly roundTrips: number;
  /** Fills the table. */
  prepare(stage: Stage): Promise<unknown>;
  /** @throws if the result is wrong */
  call(holdfast: Holdfast): Promise<void>;
}

/** For the `method` of a section. */
export const COLD_CALL_METHOD =
  'Counted in virtual time, in the wrapped handler of a new instance. ' +
  'Requests side by side are one round trip.';

export async function measureColdCalls(subjects: readonly ColdCall[]): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const subject of subjects) {
    const counts = await measure(subject);
    const figure = (key: keyof typeof counts, name: string, unit: string): Figure => ({
      name: `${subject.name}: ${name}`,
      value: counts[key],
      unit,
    });
    const target = exactly(counts.toResult, subject.roundTrips);
    figures.push(
      { ...figure('toResult', 'to the result', 'round trips'), target },
      figure('toEnd', "to the handler's end", 'round trips'),
      figure('requests', 'sent', 'requests'),
      figure('readUnits', 'read', 'units'),
      figure('writeUnits', 'written', 'units'),
    );
  }
  return figures;
}

async function measure(subject: ColdCall) {
  const stage = new Stage();
  await subject.prepare(stage);
  const { holdfast } = stage.process('function', { mode: 'lambda' });
  const startMs = stage.clock.monotonicMs();
  const roundTrips = () => (stage.clock.monotonicMs() - startMs) / (2 * stage.travelMs);
  const handler = holdfast.handler(async () => {
    await subject.call(holdfast);
    return roundTrips();
  });
  const toResult = await stage.run(handler({}, { getRemainingTimeInMillis: () => 3_000 }));
  const toEnd = roundTrips();
  // Requests that outlast the handler are billed too.
  await stage.advance(1_000);
  return { toResult, toEnd, ...stage.ledger.bill('function') };
}
