import { createContext } from '../../../testing/lambda-context.ts';
import { describeThrown, forwardOutput, reportCalls, runThread, shiftDate } from './thread.ts';

/**
 * The thread's program, as the text of an ES module. A file of its own would be missing wherever
 * a test is bundled.
 *
 * `scripts/build-library.mjs` puts the finished text into the package. Otherwise a user's bundler
 * or coverage tool could add calls of its helpers to the functions, which the thread doesn't have.
 */
export const THREAD_SOURCE: string = `
import { subscribe } from 'node:diagnostics_channel';
import { parentPort, workerData } from 'node:worker_threads';
(${runThread})({
  parentPort,
  workerData,
  subscribe,
  load: (url) => import(url),
  createContext: ${createContext},
  describeThrown: ${describeThrown},
  forwardOutput: ${forwardOutput},
  reportCalls: ${reportCalls},
  shiftDate: ${shiftDate},
});
//# sourceURL=holdfast-crash-test`;
