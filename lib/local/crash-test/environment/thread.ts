/**
 * The program of an execution environment's thread, which stands in for Lambda's runtime.
 *
 * `thread-source.ts` sends these functions to the thread as text. So each of them may use only its
 * parameters and Node's globals, and this file may import only types.
 */
import type { ClientRequest } from 'node:http';
import type { MessagePort } from 'node:worker_threads';
import type { createContext } from '../../../testing/lambda-context.ts';

/** A number that the test writes, and that the thread sees at once. */
export interface SharedNumber {
  0: number;
}

export interface ThreadSettings {
  readonly url: string;
  readonly handler: string;
  readonly functionName: string;
  /** How far the simulated date is ahead of the real one. */
  readonly aheadMs: SharedNumber;
}

/** What the test sends to the thread. */
export interface InvokeMessage {
  readonly json: string;
  readonly awsRequestId: string;
  /** The simulated date at which the invocation times out. */
  readonly deadlineMs: number;
}

/** How the loading of the handler's file, or an invocation, has ended. */
export type Completion =
  | { readonly kind: 'loaded' }
  | { readonly kind: 'export-missing'; readonly functions: readonly string[] }
  | { readonly kind: 'returned'; readonly json: string }
  | Thrown;

export interface Thrown {
  readonly kind: 'threw';
  readonly errorType: string;
  readonly errorMessage: string;
  readonly code: string;
}

export interface Printed {
  readonly kind: 'printed';
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** The handler has sent an HTTP request to a stand-in, or to another address outside the stack. */
export interface Called {
  readonly kind: 'called';
  /** Such as `POST 127.0.0.1:4000/charges`. */
  readonly text: string;
}

/** What {@link runThread} would otherwise import. */
interface Imports {
  readonly parentPort: MessagePort;
  readonly workerData: ThreadSettings;
  readonly load: (url: string) => Promise<Record<string, unknown>>;
  readonly subscribe: (channel: string, listener: (message: unknown) => void) => void;
  readonly createContext: typeof createContext;
  readonly describeThrown: typeof describeThrown;
  readonly forwardOutput: typeof forwardOutput;
  readonly reportCalls: typeof reportCalls;
  readonly shiftDate: typeof shiftDate;
}

export async function runThread(imports: Imports): Promise<void> {
  const { parentPort: port, workerData: settings } = imports;
  const complete = (completion: Completion): void => port.postMessage(completion);
  const fail = (error: unknown): void => complete(imports.describeThrown(error));
  imports.forwardOutput(port);
  imports.reportCalls(imports);
  const nowMs = imports.shiftDate(settings.aheadMs);

  const loaded = await imports.load(settings.url).catch(fail);
  if (loaded === undefined) return;
  // Node finds only some exports of a CommonJS file. All of them are in `default`.
  const exported = { ...loaded, ...Object(loaded.default) };
  const handler = [loaded, exported]
    .map((each) => each[settings.handler])
    .find((each) => typeof each === 'function');
  if (handler === undefined) {
    const functions = Object.keys(exported).filter((name) => typeof exported[name] === 'function');
    return complete({ kind: 'export-missing', functions });
  }

  port.on('message', ({ json, awsRequestId, deadlineMs }: InvokeMessage) => {
    new Promise((resolve, reject) => {
      const done = (error: unknown, result: unknown) => (error ? reject(error) : resolve(result));
      const context = imports.createContext({
        functionName: settings.functionName,
        awsRequestId,
        getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadlineMs - nowMs())),
        done,
      });
      const returned = handler(JSON.parse(json), context, done);
      const takesCallback = handler.length >= 3 && returned === undefined;
      if (!takesCallback) Promise.resolve(returned).then(resolve, reject);
    })
      .then((result) => complete({ kind: 'returned', json: JSON.stringify(result) ?? 'null' }))
      .catch(fail);
  });
  complete({ kind: 'loaded' });
}

/** Makes the thread's `Date` run ahead of the real one, and returns its `now`. */
export function shiftDate(aheadMs: SharedNumber): () => number {
  const realNow = Date.now;
  const now = (): number => realNow() + aheadMs[0];
  Date.now = now;
  globalThis.Date = new Proxy(Date, {
    apply: (Real) => new Real(now()).toString(),
    construct: (Real, given, subclass) =>
      Reflect.construct(Real, given.length > 0 ? given : [now()], subclass),
  });
  Date.prototype.constructor = Date;
  return now;
}

/** Sends output at once. Node's own streams buffer it, so a kill would lose the last lines. */
export function forwardOutput(port: MessagePort): void {
  for (const stream of ['stdout', 'stderr'] as const) {
    const decoder = new TextDecoder();
    process[stream].write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      const text = typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true });
      port.postMessage({ kind: 'printed', stream, text } satisfies Printed);
      const callback = rest.at(-1);
      if (typeof callback === 'function') process.nextTick(callback, null);
      return true;
    };
  }
}

/** Reports the requests of `fetch` and `node:http`, so that a report shows both of two charges. */
export function reportCalls({ parentPort, subscribe }: Imports): void {
  const stackHost = new URL(`${process.env.AWS_ENDPOINT_URL_DYNAMODB}`).host;
  const report = (method: string, host: string, path: string): void => {
    // Leave out the query, which can have a secret.
    const text = `${method} ${host}${path.split('?')[0]}`;
    if (host !== stackHost) parentPort.postMessage({ kind: 'called', text } satisfies Called);
  };
  subscribe('undici:request:create', (message) => {
    const { request } = message as { request: { method: string; origin: unknown; path: string } };
    report(request.method, `${request.origin}`.replace(/^\w+:\/\/|\/$/g, ''), request.path);
  });
  subscribe('http.client.request.start', (message) => {
    const { request } = message as { request: ClientRequest };
    report(request.method, `${request.getHeader('host') ?? request.host}`, request.path);
  });
}

/** Describes any thrown value in the fields that Lambda returns to a caller. */
export function describeThrown(thrown: unknown): Thrown {
  const { name, message, code } = Object(thrown);
  const describe = (): string => {
    if (typeof message === 'string') return message;
    try {
      return typeof thrown === 'object' ? JSON.stringify(thrown) : String(thrown);
    } catch {
      return "a value that can't be converted to text";
    }
  };
  return {
    kind: 'threw',
    errorType: typeof name === 'string' ? name : typeof thrown,
    errorMessage: describe(),
    code: typeof code === 'string' ? code : '',
  };
}
