import type { Mutations, Queries } from '../api.ts';
import { setTableTime } from './time.ts';

/** The server refused a request or did not respond. */
export class ApiError extends Error {
  /** Code of the library's error, or the HTTP status. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

const STORED = 'holdfast-token';

/** Moves the token out of the address, to keep it out of screenshots and the browser history. */
export function keepToken(): void {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token === null) return;
  // Not in session storage, which a link opened in a new tab can't read, and not in a cookie, which
  // the browser would send to every other server on this machine.
  localStorage.setItem(STORED, token);
  history.replaceState(null, '', '/');
}

type Input<Call> = Call extends (input: infer Given) => unknown ? Given : never;
type Result<Call extends (input: never) => unknown> = Awaited<ReturnType<Call>>;

/** Reads data through the server. @throws ApiError */
export function query<Name extends keyof Queries>(
  name: Name,
  input: Input<Queries[Name]>,
): Promise<Result<Queries[Name]>> {
  return send(`/${name}?input=${encodeURIComponent(JSON.stringify(input ?? {}))}`, {});
}

/** Changes data through the server. @throws ApiError */
export function mutate<Name extends keyof Mutations>(
  name: Name,
  input: Input<Mutations[Name]>,
): Promise<Result<Mutations[Name]>> {
  return send(`/${name}`, { method: 'POST', body: JSON.stringify(input) });
}

async function send<Result>(path: string, options: RequestInit): Promise<Result> {
  const headers = { authorization: `Bearer ${localStorage.getItem(STORED)}` };
  const response = await fetch(path, { ...options, headers }).catch(() => undefined);
  if (response === undefined) throw new ApiError('gone', 'The console isn’t responding.');
  const { at, answer, message, code = `${response.status}` } = await response.json();
  if (!response.ok) throw new ApiError(code, message);
  setTableTime(at);
  return answer;
}
