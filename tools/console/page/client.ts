import type { Queries } from '../api.ts';
import type { Mutations } from '../mutations.ts';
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

/**
 * Calls `start` now, and again whenever any tab opens the address of a restarted console. If only
 * the token in the address differs, the browser doesn't load the page again.
 */
export function followToken(start: (token: string | null) => void): void {
  const follow = () => {
    keepToken();
    start(localStorage.getItem(STORED));
  };
  addEventListener('hashchange', follow);
  addEventListener('storage', follow);
  follow();
}

/** Moves the token out of the address, to keep it out of screenshots and the browser history. */
function keepToken(): void {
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
  const body = await response?.json().catch(() => undefined);
  if (!response || body === undefined) throw new ApiError('gone', 'The console isn’t responding.');
  const { at, answer, message, code = `${response.status}` } = body;
  if (!response.ok) throw new ApiError(code, message);
  setTableTime(at);
  return answer;
}
