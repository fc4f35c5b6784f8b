import type { Config, ConfigOptions } from '../../../../../../lib/config/index.ts';
import type { Library } from '../../../../../mutation/load.ts';
import * as asItIs from '../../../../../mutation/surface.ts';
import { type Fleet, type Limits, reporting } from './fleet.ts';

export type Read = (limits: Config<Limits, unknown>) => Promise<unknown>;

interface Setup extends ConfigOptions<Limits> {
  readonly library?: Library;
  readonly atStartup?: Read;
  /** Keeps calling the function, with this pause. */
  readonly calledEveryMs?: number;
}

/** Deploys a function, and calls it once. Returns a further call, which resolves to its value. */
export async function deploy(
  fleet: Fleet,
  label: string,
  read: Read,
  setup: Setup = {},
): Promise<() => Promise<Limits>> {
  const { library = asItIs, atStartup, calledEveryMs, ...options } = setup;
  const { holdfast, clock } = fleet.process(label, { mode: 'lambda', library });
  const limits = library.config(holdfast, 'limits', reporting(options));
  if (atStartup) await fleet.run(atStartup(limits));
  const handler = holdfast.handler(async (_event: object, _context: object) => {
    await read(limits);
    // Not `current`, which would refuse the functions that forget to read.
    return limits.reader.known;
  });
  const call = () => handler({}, { getRemainingTimeInMillis: () => 30_000 });
  const keepCalling = (pauseMs: number) =>
    clock.startTimer(pauseMs, () => void call().then(() => keepCalling(pauseMs)));
  await fleet.run(call());
  if (calledEveryMs !== undefined) keepCalling(calledEveryMs);
  return () => fleet.run(call());
}
