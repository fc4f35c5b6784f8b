import { z } from 'zod';
import { type Config, type ConfigOptions, config } from '../../../../../../lib/config/index.ts';
import type { ReaderStatus } from '../../../../../../tools/cli/commands/config/status/reader-state.ts';
import {
  type Keyboard,
  type Output,
  runCommand,
} from '../../../../../recipes/procedures/terminal.ts';
import { Stage } from '../../../../../support/stage/stage.ts';
import { allowWarning } from '../../../../../support/stage/warnings.ts';

export type Limits = Record<string, unknown>;

export const LIMITS = {
  payouts: true,
  uploads: 10,
  tag: 'v1',
  pool: { max: 5 },
  hosts: ['a', 'b'],
};
export const OFF = { ...LIMITS, payouts: false };
export const SWITCH_OFF = 'update limits payouts=false --wait';
export const STAGED = { rollout: { steps: [{ percent: 99.99, forMs: 120_000 }] } };

/** A stage with the document `limits`, its readers, a colleague, and an operator's terminal. */
export class Fleet extends Stage {
  readonly colleague = config<Limits>(this.process('colleague').holdfast, 'limits');

  static async with(first: Limits = LIMITS): Promise<Fleet> {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const fleet = new Fleet();
    await fleet.run(fleet.colleague.publish(first));
    return fleet;
  }

  /** Starts a server that polls and reports. */
  async server(
    label: string,
    options: ConfigOptions<Limits> = {},
  ): Promise<Config<Limits, unknown>> {
    const limits = config(this.process(label).holdfast, 'limits', reporting(options));
    await this.run(limits.ready());
    await this.advance(100);
    return limits;
  }

  /** Starts a server that reads again only when the returned function is called. */
  async slowServer(
    label: string,
    options: ConfigOptions<Limits> = {},
  ): Promise<() => Promise<void>> {
    const limits = config(this.process(label).holdfast, 'limits', reporting(options));
    const poll = async () => {
      // The table tells its time in whole seconds, and may refuse a second report within one.
      await this.advance(1_000);
      await this.run(limits.get({ maxAgeMs: 0 }));
      await this.advance(100);
    };
    await poll();
    return poll;
  }

  /** Starts a subcommand of `holdfast config`. */
  begin(line: string, keyboard: Keyboard = {}): Promise<Output> {
    return runCommand(this, `holdfast config ${line}`, keyboard);
  }

  type(line: string, keyboard: Keyboard = {}): Promise<Output> {
    return this.run(this.begin(line, keyboard));
  }

  /** Like {@link type}, and adds how long the command took. */
  async timed(line: string): Promise<Output & { readonly seconds: number }> {
    const startMs = this.clock.monotonicMs();
    const output = await this.type(line);
    return { ...output, seconds: (this.clock.monotonicMs() - startMs) / 1_000 };
  }

  async newest(): Promise<readonly [version: number, value: Limits]> {
    const { version, value } = await this.run(this.colleague.get({ maxAgeMs: 0 }));
    return [version, value];
  }
}

/** Returns the state of each reader by its label. */
export function statesIn({ data }: Output): Record<string, ReaderStatus['state']> {
  const { readers } = data as { readers: readonly ReaderStatus[] };
  return Object.fromEntries(readers.map(({ label, state }) => [label, state]));
}

/** Completes the options of a reader. By default, its schema accepts any object. */
export function reporting({ schema = z.looseObject({}), ...options }: ConfigOptions<Limits>) {
  return { ...options, schema, report: true };
}
