import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Library } from '../../mutation/load.ts';

/**
 * One copy of a snapshot: `node:crypto` and `Math.random` give the same numbers in each run, and no
 * variable says so. `<library> <role> [argument]` prints the role's result as JSON.
 */
const [path = '', role = '', argument = ''] = process.argv.slice(2);

let draws = 0;
const draw = (outputLength: number) =>
  crypto.createHash('shake256', { outputLength }).update(`${draws++}`).digest();
function fill(view: ArrayBufferView): ArrayBufferView {
  new Uint8Array(view.buffer, view.byteOffset, view.byteLength).set(draw(view.byteLength));
  return view;
}
const randomUUID = () => draw(18).toString('hex');
Object.assign(crypto, { randomFillSync: fill, randomBytes: draw, randomUUID });
Object.assign(crypto.webcrypto, { getRandomValues: fill, randomUUID });
Math.random = () => draw(4).readUInt32BE() / 2 ** 32;
syncBuiltinESMExports();

// The roles that print an id show whether the kernel was asked, so the timing must repeat too.
if (role !== 'order' && !role.startsWith('lock')) {
  Object.assign(process, { hrtime: () => [0, 0] });
  Date.now = () => 0;
}

const load = (): Promise<Library> => import(pathToFileURL(path).href);

async function connect() {
  const { Holdfast, transactions } = await load();
  const holdfast = new Holdfast({ table: 'coordination', label: 'copy' });
  return { holdfast, db: transactions(holdfast, { tables: { orders: ['id'] } }) };
}

let deviceOpens = 0;

/** Replaces `fs.openSync` with a function that counts its calls for the kernel's generator. */
function watchOpens(how: string): void {
  const original = fs.openSync;
  const counting: typeof original = (file, ...rest) => {
    if (file === '/dev/urandom') deviceOpens += 1;
    return original(file, ...rest);
  };
  if (how === 'spy') mock.method(fs, 'openSync', counting);
  else
    fs.openSync = how === 'tracer' ? Object.assign(counting, { __original: original }) : counting;
}

function useUpDescriptors(): void {
  try {
    while (true) fs.openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EMFILE') throw error;
  }
}

const roles: Record<string, () => Promise<unknown>> = {
  async lock() {
    const { holdfast } = await connect();
    const { acquired } = await holdfast.lock(argument).tryAcquire({ leaseMs: 300_000 });
    return acquired ? 'held' : 'busy';
  },
  async 'lock-without-device'() {
    const { openSync } = fs;
    fs.openSync = (file, ...rest) => openSync(file === '/dev/urandom' ? '' : file, ...rest);
    return roles.lock?.();
  },
  async order() {
    const { db } = await connect();
    const stored = db.transact((tx) => {
      for (const part of ['order', 'invoice']) tx.put('orders', { id: `${part}-${argument}` });
    });
    return stored.then(() => 'stored', String);
  },
  async 'watched-before'() {
    watchOpens(argument);
    return { id: (await load()).systemRandom.id(), deviceOpens };
  },
  async 'watched-after'() {
    const { systemRandom } = await load();
    watchOpens(argument);
    return { id: systemRandom.id(), deviceOpens };
  },
  async windows() {
    const { systemRandom } = await load();
    Object.defineProperty(process, 'platform', { value: 'win32' });
    return { id: systemRandom.id() };
  },
  async deno() {
    const { systemRandom } = await load();
    Object.assign(globalThis, {
      Deno: { permissions: { querySync: () => ({ state: argument }) } },
    });
    return { id: systemRandom.id() };
  },
  async 'no-descriptor'() {
    const { systemRandom } = await load();
    // More ids than the process has descriptors, so a leak would use them up too.
    for (let count = 0; count < 1_000; count += 1) systemRandom.id();
    fs.closeSync(fs.openSync(path, 'r'));
    useUpDescriptors();
    return { id: systemRandom.id(), next: systemRandom.id() };
  },
  async plain() {
    return { id: (await load()).systemRandom.id() };
  },
};

fs.writeSync(1, JSON.stringify(await roles[role]?.()));
// A copy's lock stays in the table for the next copy to meet.
process.exit();
