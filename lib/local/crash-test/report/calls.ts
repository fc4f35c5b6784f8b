import type { Call } from '../environment/thread.ts';
import type { Variables } from '../environment/variables.ts';

/**
 * Returns the line of a call to an outside service, such as `sns Publish` or `MAIL_URL POST /send`.
 * A stand-in's port tells the reader nothing, so the line has it only if there is no better name.
 */
export function describeCall(variables: Variables, call: Call): string {
  const { method, host, path, service, operation } = call;
  const name = service ?? findVariable(variables, call);
  if (name === undefined) return `${method} ${host}${path}`;
  return `${name} ${operation ?? `${method} ${path}`}`;
}

/** Of several variables with one host, prefers the one that has most of the call's path. */
function findVariable(variables: Variables, { host, path }: Call): string | undefined {
  const candidates = Object.entries(variables).flatMap(([name, value]) => {
    const url = URL.canParse(value) ? new URL(value) : undefined;
    if (url?.host !== host) return [];
    return { name, matched: path.startsWith(url.pathname) ? url.pathname.length : 0 };
  });
  return candidates.sort((a, b) => b.matched - a.matched)[0]?.name;
}
