import { currentBuild } from './releases.ts';

/** A build emits each message only once, so a seed that runs again needs those of its first run. */
const messagesByBuild = new Map<object, string[]>();

/** Returns the warnings that the library has emitted in simulations. */
export function emittedWarnings(): string[] {
  const messages = messagesByBuild.get(currentBuild()) ?? [];
  messagesByBuild.set(currentBuild(), messages);
  return messages;
}

/** Collects the library's warnings during a run. Node's own event would come only after it. */
export async function collectWarnings<Result>(run: () => Promise<Result>): Promise<Result> {
  const { emitWarning } = process;
  process.emitWarning = (warning, ...rest: unknown[]) => {
    if (rest[0] === 'HoldfastWarning') emittedWarnings().push(`${warning}`);
    else Reflect.apply(emitWarning, process, [warning, ...rest]);
  };
  try {
    return await run();
  } finally {
    process.emitWarning = emitWarning;
  }
}
