import { serveJobs } from './worker.ts';

/** A process of the pool. Runs without stack traces, which are slow. A replay shows them. */
Error.stackTraceLimit = 0;
// Earlier releases are not part of this bundle, and must get the same fast classes.
Object.assign(globalThis, { AbortController, AbortSignal });
serveJobs();
