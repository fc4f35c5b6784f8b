/** One call, after one past, with at most one mishap. */

import type { Start, Subject } from '../../contract/subject.ts';
import type { Library } from '../../mutation/load.ts';
import { forgetWarnings } from '../../support/stage/forget-warnings.ts';
import { FAULTS } from '../faults.ts';
import { unhandledDuring } from '../rejections.ts';
import { describeError, describeValue } from '../results.ts';
import { steadyTrial } from '../steady-trial.ts';
import { withWarnings } from '../warnings.ts';
import { leftoversFor, liveAndDie } from './leftovers.ts';
import { aim, type Mishap } from './mishaps.ts';
import { LIMIT, otherCalls, PASTS, type PastName } from './pasts.ts';
import { invokerOf, type Platform } from './platform.ts';

export interface Setting {
  readonly call: string;
  readonly subject: Subject;
  readonly platform: Platform;
  /** True if the call has to wait for another process for a moment. */
  readonly isBusy: boolean;
  /** True if the past is also that of the subject's own object and key. */
  readonly isRehearsed: boolean;
  /** True if a process has died while it had what the call is about. */
  readonly hasLeftovers: boolean;
}

export interface Observation {
  /** What the call has returned or thrown, how often its function ran, and what it has stored. */
  readonly result: string;
  /** In Lambda, until the handler's response. */
  readonly ms: number;
  readonly requests: number;
  /** True if the fault has hit a read that the call sent with its first request, or as that. */
  readonly hasHitFirstRead: boolean;
  readonly warnings: readonly string[];
  readonly rejections: readonly string[];
}

interface SentRequest {
  readonly isRead: boolean;
  readonly options: object | undefined;
  readonly atMs: number;
}

const READS: readonly string[] = ['get', 'batchGet', 'query'];
/** Each past gets the same time, so that the table's clock is the same at each call. */
const PAST_MS = 180_000;
/** After this, a repeated call needs the table again. */
const CACHED_MS = 10_000;
/** A response from then shows the table's time best, so that no past improves on it by chance. */
const END_OF_SECOND_MS = 994;
const CLEANUP_MS = 4_000;
const REST_MS = 600_000;
const BUSY_MS = 300;
const LIMIT_MS = 100_000;
/** Time after the call in which a rejection still counts. */
const AFTERMATH_MS = 6_000;

const ignore = () => {};

class Run {
  readonly #setting: Setting;
  readonly #trial;
  readonly #invoke;
  #start: Start | undefined;

  constructor(lib: Library, setting: Setting) {
    this.#setting = setting;
    this.#trial = steadyTrial(lib, setting.platform);
    this.#invoke = invokerOf(this.#trial, setting.platform);
  }

  async livePast(past: PastName): Promise<void> {
    const { stage, context, process } = this.#trial;
    const rehearse = () => this.#start?.(LIMIT, 0);
    const live = async () => {
      const leave = this.#setting.hasLeftovers && leftoversFor(this.#setting.call);
      if (leave) await liveAndDie(this.#trial, leave);
      await context.sleep(END_OF_SECOND_MS);
      await this.#invoke(async () => {
        await process.holdfast.lock('earlier').explain();
        // Only an answer teaches `once` to take early, and some pasts have none.
        await context.lib.once(process.holdfast, 'earliest', ignore);
        if (this.#setting.isRehearsed) this.#start = await this.#setting.subject.open(context);
        await rehearse();
      });
      await context.sleep(CACHED_MS);
      const traffic = () => Promise.allSettled([...otherCalls(context), rehearse()]);
      await PASTS[past](this.#trial, this.#invoke, traffic);
      // A function needs an invocation to withdraw what its failed calls may have written.
      await this.#invoke(() => context.sleep(CLEANUP_MS));
    };
    await stage.run(live(), PAST_MS);
    await stage.advance(PAST_MS + REST_MS - stage.clock.monotonicMs());
  }

  async call(fault: Mishap | undefined): Promise<Omit<Observation, 'warnings' | 'rejections'>> {
    const { stage, process } = this.#trial;
    let began = { ms: 0, requests: 0, works: 0 };
    const sent: SentRequest[] = [];
    const invocation = this.#invoke(async () => {
      const start = await this.#prepare();
      this.#recordRequests(sent);
      if (fault !== undefined) await aim(stage, process, fault);
      const { works } = this.#trial;
      began = { ms: stage.clock.monotonicMs(), requests: process.sent.length, works };
      return `returned ${describeValue(await start({}, 0))}`;
    }).catch(describeError);
    const limit = this.#trial.context.sleep(LIMIT_MS).then(() => 'never ends');
    const outcome = await stage.run(Promise.race([invocation, limit]));
    const ms = stage.clock.monotonicMs() - began.ms;
    const requests = process.sent.length - began.requests;
    await stage.advance(AFTERMATH_MS);
    const ran = this.#trial.works - began.works;
    const result = `${outcome}, ran ${ran}x, stored ${this.#items()}`;
    const hit = fault && sent[fault.at - 1];
    const hasHitFirstRead = hit?.isRead === true && hit.atMs === sent[0]?.atMs;
    return { result, ms, requests, hasHitFirstRead };
  }

  #recordRequests(sent: SentRequest[]): void {
    const { stage, process } = this.#trial;
    // This rule matches no request, and only watches them.
    process.network.onNext(FAULTS['request lost'], ({ operation, options }) => {
      // The halves of a torn query have one `options`, because the library has sent one request.
      const atMs = sent.find((each) => each.options === options)?.atMs ?? stage.clock.monotonicMs();
      sent.push({ isRead: READS.includes(operation), options, atMs });
      return false;
    });
  }

  async #prepare(): Promise<Start> {
    const { subject, isBusy } = this.#setting;
    const { context, stage } = this.#trial;
    const start = this.#start ?? (await subject.open(context));
    // The other party of a barrier fails if the caller never comes.
    const supply = () => void Promise.resolve(subject.supply?.(context.other)).catch(ignore);
    if (isBusy) {
      stage.clock.startTimer(BUSY_MS, (await subject.occupy?.(context.other)) ?? supply);
    } else if (subject.supply !== undefined) {
      supply();
      await context.sleep(200);
    }
    return start;
  }

  #items(): string {
    const items = this.#trial.stage.tables.itemsOf('items');
    const own = items.filter(({ id }) => JSON.stringify(id) !== '{"S":"earlier"}');
    return JSON.stringify(own.map(({ id, count }) => ({ ...id, ...count })));
  }
}

export async function run(
  lib: Library,
  setting: Setting,
  past: PastName,
  fault?: Mishap,
): Promise<Observation> {
  let observed!: Omit<Observation, 'rejections'>;
  const rejections = await unhandledDuring(async () => {
    const playing = new Run(lib, setting);
    await withWarnings(() => playing.livePast(past));
    const { result, codes } = await withWarnings(() => playing.call(fault));
    observed = { ...result, warnings: codes };
  });
  if (observed.warnings.length > 0) forgetWarnings(lib);
  return { ...observed, rejections: rejections.map(String) };
}
