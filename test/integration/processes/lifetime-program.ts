import { pathToFileURL } from 'node:url';
import type { Library } from '../../mutation/load.ts';

/**
 * Shows when a process that uses a lock exits. `<library> holds` finishes without releasing its
 * lock, `<library> waits` waits for one that is released half a second later, and
 * `<library> watches` waits for the end of its own hold.
 */
const [path = '', role] = process.argv.slice(2);
const { Holdfast, MemoryEngine }: Library = await import(pathToFileURL(path).href);
const engine = new MemoryEngine();
const holdfast = new Holdfast({ engine, mode: 'service', label: 'first' });
const hold = await holdfast.lock('it').acquire();

if (role === 'waits') {
  // Only the wait itself may keep the process alive.
  setTimeout(() => void hold.release(), 500).unref();
  const other = new Holdfast({ engine, mode: 'service', label: 'second' });
  await other.lock('it').acquire();
} else if (role === 'watches') {
  setTimeout(() => void hold.release(), 500).unref();
  await hold.whenEnded();
}
console.log('held');
