/** On Windows, each process of the site loads this file first, to receive what `signals.ts` sends. */
import { readSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';

/** The pipe on which the process confirms a pause, and waits for its end. */
const GATE = 3;

createInterface(process.stdin).on('line', (request) => {
  if (request === 'pause') {
    writeSync(GATE, '.');
    // Blocks the event loop until the story writes to the pipe, or ends.
    readSync(GATE, Buffer.alloc(1));
    return;
  }
  const isHandled = process.emit(request as NodeJS.Signals);
  if (!isHandled) process.exit();
});
