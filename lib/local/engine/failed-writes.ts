type Callback = (error: unknown) => void;
type Writer = (...parts: unknown[]) => Promise<void> | undefined;

/**
 * Makes a store refuse every write after one that the disk has failed. LevelDB would append them to
 * the torn record in its journal, and drop them as damaged when it opens the next time.
 *
 * @param db takes dynalite's own writes too, which have a callback
 */
export function refuseWritesAfterFailure(db: object): void {
  const writers = db as Record<'put' | 'del' | 'batch', Writer>;
  let refusal: Error | undefined;
  for (const name of ['put', 'del', 'batch'] as const) {
    const write = writers[name].bind(db);
    const guarded = async (parts: readonly unknown[]) => {
      if (refusal !== undefined) throw refusal;
      try {
        await write(...parts);
      } catch (cause) {
        const { code, message } = cause as NodeJS.ErrnoException;
        if (code !== 'LEVEL_IO_ERROR') throw cause;
        const advice = 'Free some disk space or correct the cause, and start the local table again';
        refusal ??= new Error(
          `the local table takes no writes after a failed one (${message}). ${advice}`,
          { cause },
        );
        throw refusal;
      }
    };
    writers[name] = (...parts) => {
      const last = parts.at(-1);
      if (typeof last !== 'function') return guarded(parts);
      guarded(parts.slice(0, -1)).then(() => last(null), last as Callback);
      return undefined;
    };
  }
}
