import { sharedByCopies } from './copies.ts';

/** What `holdfast/opentelemetry` replaces, so that the core needs no tracing library. */
export const TRACING = sharedByCopies('tracing', () => ({
  /**
   * Starts work that goes on for other callers. Such work inherits the trace of the call that
   * happens to begin it, and would add spans to that trace for as long as the process is busy.
   */
  shared: (work: () => unknown): void => void work(),
}));
