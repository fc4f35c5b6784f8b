/**
 * Runs the programs of the manual that are named as arguments in one process: loading the AWS SDK
 * takes longer than any of them. Each is started when the one before has ended. A service, which
 * goes on until it gets a signal, only has to say something. Tells the parent what each has
 * printed, how it has ended, and whether it has warned or lingered.
 */
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { basename } from 'node:path';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';

const [patience, ...files] = process.argv.slice(2);
/** A longer silence at the end of a program, or a longer life after it, is lingering. */
const patienceMs = Number(patience);
const SIGNALS = ['SIGINT', 'SIGTERM'];

/** A clock that stands still while the process works, so that a slow machine is no lingering. */
const idleMs = () => performance.eventLoopUtilization().idle;

const programs = files.map((file) => ({
  file,
  /** When it has begun, said something, or was told to stop. */
  activeAt: 0,
  isService: false,
  onHeard: () => {},
}));
const running = new AsyncLocalStorage();

/** Each program has a `console` of its own, by which it is heard. */
globalThis.consoleOf = (name) => ({
  ...console,
  log: (...words) => {
    const program = programs.find(({ file }) => basename(file, '.mjs') === name);
    process.send({ file: program.file, printed: `${format(...words)}\n` });
    program.activeAt = idleMs();
    if (program.isService) program.onHeard();
  },
});

process.on('newListener', (event) => {
  if (SIGNALS.includes(event)) running.getStore().isService = true;
});

process.on('warning', ({ name, code, message }) => {
  if (name !== 'HoldfastWarning') return;
  process.send({ file: running.getStore()?.file ?? 'some program', warning: code, message });
});

/** The program of each timer and handle, any of which can keep a process alive. */
const owners = new Map();
createHook({
  init(id, _type, _trigger, resource) {
    const program = running.getStore();
    if (program !== undefined && 'hasRef' in resource) owners.set(id, { program, resource });
  },
  destroy: (id) => owners.delete(id),
}).enable();

/** Those of our events that functions of the manual wait for, all in one. */
const event = {
  source: 'holdfast',
  'detail-type': 'lock.released',
  detail: { v: 1, namespace: 'photos', name: 'album/7', token: 1 },
  schedule: 'arn:aws:scheduler:::schedule/default/report',
  time: '2026-01-01',
  id: 'event-1',
  headers: { 'idempotency-key': '1' },
  requestContext: {
    http: { method: 'POST', sourceIp: 'client' },
    authorizer: { jwt: { claims: { sub: 'ada' } }, iam: { userId: 'ada' } },
  },
  Records: [{ messageId: '1', body: '{"id":"7","sku":"tea","address":"Elm Street"}' }],
  pages: ['index.html'],
};
const context = { getRemainingTimeInMillis: () => 10_000 };

async function run(program) {
  const { file } = program;
  program.activeAt = idleMs();
  try {
    const { handler } = await import(pathToFileURL(file).href);
    await handler?.(event, context);
    const isLate = idleMs() - program.activeAt > patienceMs;
    process.send({ file, ended: true, ...(isLate && { lingering: 'ends after a long silence' }) });
  } catch (error) {
    process.send({ file, ended: true, error: error?.stack ?? `${error}` });
  }
}

/** Runs only if the process is still alive, though all programs have ended. */
function reportLeftovers() {
  const left = Array.from(owners.values()).filter(({ resource }) => resource.hasRef());
  for (const { file } of new Set(left.map(({ program }) => program))) {
    process.send({ file, lingering: 'keeps the process alive after its end' });
  }
}

const environment = { ...process.env };
const runs = [];
for (const program of programs) {
  // A program that tests functions points the environment at its own stack.
  process.env = { ...environment };
  const heard = new Promise((resolve) => Object.assign(program, { onHeard: resolve }));
  runs.push(running.run(program, run, program));
  await Promise.race([runs.at(-1), heard]);
}
for (const service of programs.filter(({ isService }) => isService)) service.activeAt = idleMs();
// Nest sends the signal once more when it has cleaned up, and would end the others with it.
process.kill = () => true;
for (const signal of SIGNALS) process.emit(signal, signal);
void Promise.all(runs).then(() => setTimeout(reportLeftovers, patienceMs).unref());
