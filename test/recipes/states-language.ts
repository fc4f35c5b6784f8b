/** Interprets, in virtual time, the part of the Amazon States Language that the manual uses. */
import { parse } from 'asl-path-validator/dist/generated/aslPaths.js';
import { type Clock, sleep } from '../../lib/core/util/clock.ts';
import type { SeededRandom } from '../../lib/testing/index.ts';

interface Rule {
  readonly ErrorEquals: readonly string[];
}

interface Retrier extends Rule {
  readonly IntervalSeconds?: number;
  readonly MaxAttempts: number;
  readonly MaxDelaySeconds?: number;
  readonly JitterStrategy?: 'FULL';
}

interface Transition {
  readonly ResultPath: string | null;
  readonly Next?: string;
}

interface State extends Transition {
  readonly Type: 'Task' | 'Pass';
  readonly Resource: string;
  readonly Parameters?: Readonly<Record<string, string>>;
  readonly Retry: readonly Retrier[];
  readonly Catch?: readonly (Rule & Transition)[];
}

export interface Machine {
  readonly StartAt: string;
  readonly States: Readonly<Record<string, State>>;
}

/** What Step Functions itself needs. */
export interface Service {
  readonly clock: Clock;
  readonly random: SeededRandom;
  invoke(name: string, payload: object): Promise<unknown>;
}

type Path = { readonly id: string; readonly sub: Path } | null;
type Expression =
  | string
  | { readonly node: '$' | '$$'; readonly sub: Path }
  | { readonly func: string; readonly args: { head: string; tail: readonly Expression[] } };

const matches = (error: unknown) => (rule: Rule) =>
  rule.ErrorEquals.some((name) => name === 'States.ALL' || name === (error as Error).name);

function follow(value: unknown, path: Path): unknown {
  if (value === undefined) throw new Error('a path of the definition matches nothing');
  return path === null ? value : follow((value as Record<string, unknown>)[path.id], path.sub);
}

/** An execution, or an iteration of an inline `Map`. The iterations share their execution's name. */
export class Execution {
  readonly arn: string;
  readonly #service: Service;
  readonly #machine: Machine;
  readonly #context: object;
  #next: string | undefined;
  #data: object;
  #running = new AbortController();

  constructor(service: Service, machine: Machine, name: string, input: object) {
    this.arn = `arn:aws:states:eu-west-1:111122223333:execution:scans:${name}`;
    this.#service = service;
    this.#machine = machine;
    this.#context = { Execution: { Id: this.arn, Name: name } };
    this.#next = machine.StartAt;
    this.#data = input;
  }

  /**
   * Resolves to `succeeded`, or to the name of the error. A further call is a redrive: it enters the
   * unfinished state again, with the same input.
   */
  async run(): Promise<string> {
    this.#running = new AbortController();
    const { signal } = this.#running;
    while (this.#next !== undefined) {
      const state = this.#machine.States[this.#next] as State;
      const payload = this.#payloadOf(state);
      try {
        const result = state.Type === 'Pass' ? payload : await this.#task(state, payload, signal);
        signal.throwIfAborted();
        this.#move(state, result);
      } catch (error) {
        const catcher = state.Catch?.find(matches(error));
        if (catcher === undefined || signal.aborted) return (error as Error).name;
        this.#move(catcher, { Error: (error as Error).name });
      }
    }
    return 'succeeded';
  }

  /** Runs no `Catch`, and leaves an invoked function running. */
  stop(): void {
    this.#running.abort();
  }

  #move({ ResultPath, Next }: Transition, result: unknown): void {
    if (ResultPath !== null) this.#data = { ...this.#data, [ResultPath.slice(2)]: result };
    this.#next = Next;
  }

  #payloadOf({ Parameters }: State): object {
    if (Parameters === undefined) return this.#data;
    const fields = Object.entries(Parameters).map(([key, text]) =>
      key.endsWith('.$') ? [key.slice(0, -2), this.#evaluate(parse(text, {}))] : [key, text],
    );
    return Object.fromEntries(fields);
  }

  #evaluate(expression: Expression): unknown {
    if (typeof expression === 'string') return expression;
    if ('node' in expression) {
      return follow(expression.node === '$' ? this.#data : this.#context, expression.sub);
    }
    const { func, args } = expression;
    if (func === 'States.UUID') return this.#service.random.id().padEnd(36, '0');
    if (func !== 'States.Format' || args.head.split('{}').length !== args.tail.length + 1) {
      throw new Error(`can't evaluate ${JSON.stringify(expression)}`);
    }
    const values = args.tail.map((each) => this.#evaluate(each));
    return args.head.replaceAll('{}', () => `${values.shift()}`);
  }

  async #task({ Resource, Retry }: State, payload: object, signal: AbortSignal): Promise<unknown> {
    const { clock, random, invoke } = this.#service;
    const retriers = Retry.map((retrier) => ({ ...retrier, used: 0 }));
    while (true) {
      try {
        return await invoke(Resource.slice(2, -1), payload);
      } catch (error) {
        const retrier = retriers.find(matches(error));
        if (retrier === undefined || retrier.used === retrier.MaxAttempts) throw error;
        const seconds = (retrier.IntervalSeconds ?? 1) * 2 ** retrier.used++;
        const delayMs = 1_000 * Math.min(seconds, retrier.MaxDelaySeconds ?? seconds);
        await sleep(clock, retrier.JitterStrategy ? random.between(0, delayMs) : delayMs, signal);
      }
    }
  }
}
