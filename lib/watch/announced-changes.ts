import type { HintTopic } from '../runtime/hints.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { sharedByCopies } from '../util/copies.ts';

/** A change of a document or a group that an event has told this process about. */
export interface AnnouncedChange extends HintTopic {
  /** Revision of the head after the change. `undefined` if the event doesn't say. */
  readonly revision?: number | undefined;
  /** The member of a group that has changed. It has no `version` once it has left. */
  readonly member?: { readonly incarnation: string; readonly version: number | undefined };
}

/**
 * The changes that the process is reacting to. They need no asynchronous context: whichever caller
 * reads the resource first brings the cache up to date for all.
 */
const REACTING = sharedByCopies('announced changes', () => new Set<readonly AnnouncedChange[]>());

/** Runs `react`. Until it ends, no instance answers from a cache that may lack the changes. */
export async function reactTo<Result>(
  changes: readonly AnnouncedChange[],
  react: () => Result,
): Promise<Awaited<Result>> {
  REACTING.add(changes);
  try {
    return await react();
  } finally {
    REACTING.delete(changes);
  }
}

/** Tells the cache of one document or group whether it is outdated, however young it is. */
export class UnreadChanges {
  readonly #runtime: Runtime;
  readonly #kind: string;
  readonly #name: string;
  /** Each change costs one read at most, also if the table has moved on and never shows it. */
  readonly #read = new WeakSet<AnnouncedChange>();
  #resets: number;

  constructor(runtime: Runtime, kind: string, name: string) {
    this.#runtime = runtime;
    this.#kind = kind;
    this.#name = name;
    this.#resets = runtime.resets();
  }

  /** True if a test has emptied the table since the last read. */
  get wasReset(): boolean {
    return this.#resets !== this.#runtime.resets();
  }

  /** True if a change was announced since the last read, and the cache doesn't show it. */
  lacksAny(isShown: (change: AnnouncedChange) => boolean): boolean {
    return REACTING.size > 0 && !this.#unread().every(isShown);
  }

  /** Call this before a consistent read, and the returned function when the read has succeeded. */
  beginRead(): () => void {
    const changes = this.#unread();
    const resets = this.#runtime.resets();
    return () => {
      for (const change of changes) this.#read.add(change);
      this.#resets = resets;
    };
  }

  #unread(): readonly AnnouncedChange[] {
    const { namespace } = this.#runtime.client;
    return [...REACTING].flat().filter((change) => {
      const isOurs =
        change.name === this.#name && change.kind === this.#kind && change.namespace === namespace;
      return isOurs && !this.#read.has(change);
    });
  }
}
