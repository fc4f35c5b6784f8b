import { sleep } from '../../../../lib/core/util/clock.ts';
import type {
  Balancer,
  BalancerOptions,
  GroupMember,
  RetryOptions,
} from '../../../../lib/group/index.ts';
import type { Library } from '../../../mutation/load.ts';
import { GroupStage } from '../../../support/features/groups.ts';

export type Work = (member: GroupMember, signal: AbortSignal) => unknown;

export const hang = (): Promise<never> => new Promise(() => {});
export const succeed = (): string => 'done';
export function refuse({ id }: GroupMember): never {
  throw new Error(`${id} refuses`);
}

/** Does the first work in the first attempt, the second in the second, and so on. */
export function inSequence(...works: Work[]): Work {
  return (member, signal) => works.shift()?.(member, signal);
}

interface Setup extends BalancerOptions {
  readonly library?: Library;
  /** One letter for each member. `a` and `b` are in the zone `near`. */
  readonly ids?: string;
}

/** A client with a round-robin balancer. Heartbeats and polls are rare, so minutes pass quickly. */
export async function openRetryStage({ library, ids = 'abc', ...options }: Setup = {}) {
  const stage = new GroupStage(library);
  const memberships = [];
  for (const id of ids) {
    const details = { address: `${id}:80`, zone: id < 'c' ? 'near' : 'far', leaseMs: 600_000 };
    memberships.push(await stage.enters(stage.process(id), details));
  }
  const client = stage.process('client');
  const images = stage.group(client, { pollMs: 60_000, sweepMs: 60_000 });
  await stage.run(images.follow());
  const servers = images.balancer({ strategy: 'round-robin', ...options });

  /** Makes one call. `tried` has the id of each attempt's member. */
  async function call(work: Work, more?: RetryOptions, balancer: Balancer = servers) {
    const startMs = stage.clock.monotonicMs();
    const signals: AbortSignal[] = [];
    let tried = '';
    let error: unknown;
    const observed: Work = (member, signal) => {
      tried += member.id;
      signals.push(signal);
      return work(member, signal);
    };
    const calling = balancer.withRetries(observed, { attemptTimeoutMs: 100, ...more });
    const result = await stage.run(
      calling.catch((thrown: unknown) => {
        error = thrown;
      }),
    );
    return { result, error, tried, signals, tookMs: stage.clock.monotonicMs() - startMs };
  }

  /** Makes calls one after another, and returns the number of attempts of each. */
  async function attemptsOf(count: number, work: Work, more?: RetryOptions): Promise<number[]> {
    const attempts: number[] = [];
    while (attempts.length < count) attempts.push((await call(work, more)).tried.length);
    return attempts;
  }

  function abortAfter(delayMs: number, reason: unknown): AbortSignal {
    const controller = new AbortController();
    stage.clock.startTimer(delayMs, () => controller.abort(reason));
    return controller.signal;
  }

  const wait = (delayMs: number): Promise<void> => sleep(stage.clock, delayMs);
  return { stage, client, images, memberships, servers, call, attemptsOf, abortAfter, wait };
}
