/** A call that no program makes could change unnoticed, so the sample must make each public one. */
import { expect, test } from 'vitest';
import { SUBJECTS } from '../../contract/subjects.ts';
import { callSites, createProject, entryPoints, publicSignatures } from './public-calls.ts';
import { observeCalls } from './reach.ts';
import { drawScenario, PROGRAM_NAMES, SAMPLE, type Scenario } from './scenario.ts';

/** Entry points and calls that the comparison leaves out, by the reason. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  "is the model of the table, which is today's for every release": ['./testing'],
  'starts servers in real time': ['./local'],
  'only describes a stack': ['./infra'],
  'needs DynamoDB itself': ['Holdfast.createTable'],
  'needs a broker': ['MqttHints.publish', 'MqttHints.subscribe', 'MqttHints.close'],
  'needs an HTTP server, and begins invocations as asInvocation does': ['webAdapter'],
  "needs the durable SDK's runner, which works in real time": ['usingDurably'],
  'sends no request': [
    'ExactNumber.toString',
    'Hold.fence',
    'Hold.guard',
    'Hold.onDoubt',
    'Hold.remainingMs',
    'Hold.throwIfEnded',
    'Hold.whenEnded',
    'Ids.decode',
    'LocksHold.guards',
    'LocksHold.remainingMs',
    'LocksHold.throwIfEnded',
    'LocksHold.whenEnded',
    'Membership.remainingMs',
    'eventPattern',
    'instrument',
    'toFlagdJson',
  ],
};
const EXCEPTED = Object.values(EXCEPTIONS).flat();

const project = createProject();
const entries = [...entryPoints()].flatMap(([entry, path]) =>
  EXCEPTED.includes(entry) ? [] : [project.addSourceFileAtPath(path)],
);
const callers = project.addSourceFilesAtPaths('test/behavior/compare/{run,programs/*}.ts');
const signatures = publicSignatures(project, entries);
const calls = [...new Set(signatures.values())];
const sites = callSites(callers, signatures);
const hasSite = (call: string) => sites.some(({ name }) => name === call);
const callsOf = await observeCalls(sites);

/** Splits the sample into rounds with one scenario of each program. Calm ones reach the most. */
function roundsOfSample(): string[][] {
  const troubleOf = ({ history, load }: Scenario) =>
    history.length + [load.isCrowd, load.signalMs, load.timeoutMs].filter(Boolean).length;
  const calmFirst = SAMPLE.map(drawScenario).sort(
    (one, other) => troubleOf(one) - troubleOf(other),
  );
  const rounds: string[][] = [];
  for (const name of PROGRAM_NAMES) {
    const own = calmFirst.filter(({ program }) => program === name);
    for (const [round, { id }] of own.entries()) rounds[round] = [...(rounds[round] ?? []), id];
  }
  return rounds;
}

/** Runs rounds of scenarios until no call is missing. */
function unreachedBy(rounds: readonly (readonly string[])[]): string[] {
  let missing = calls.filter((call) => !EXCEPTED.includes(call));
  for (const ids of rounds) {
    const made = callsOf(ids);
    missing = missing.filter((call) => !made.has(call));
    // Further rounds can't reach a call that no program has.
    if (!missing.some(hasSite)) break;
  }
  return missing;
}

function staleOf(exceptions: readonly string[]): string[] {
  const known = [...entryPoints().keys(), ...calls];
  return exceptions.filter((name) => !known.includes(name) || hasSite(name));
}

test('the sample makes each public call that has no exception', { timeout: 600_000 }, () => {
  expect(calls).toEqual(expect.arrayContaining(Object.keys(SUBJECTS)));
  expect(unreachedBy(roundsOfSample())).toEqual([]);
});

test('each exception of the comparison names a public call that no program has', () => {
  expect(staleOf(EXCEPTED)).toEqual([]);
  const stale = ['Config.converged', 'Config.compact', 'Config.gone', './gone'];
  expect(staleOf(stale)).toEqual(stale);
});

test('a call counts only if a program makes it while a scenario runs', () => {
  const missing = unreachedBy([['lock/1/0']]);
  expect(missing).not.toContain('Holdable.using');
  // Other programs have these, and `using` calls `release` within the library.
  expect(missing).toEqual(expect.arrayContaining(['Config.converged', 'Hold.release']));
});

test('new calls are found without a list, unless they are deprecated or internal', () => {
  const added = createProject();
  const source = `
    interface Step { skip(): Promise<void> }
    interface Queue {
      start(): void;
      run(body: (step: Step) => void): Promise<void>;
      /** @deprecated */ flush(): Promise<void>;
      /** @internal */ repair(): Promise<void>;
    }
    export declare function queue(): Promise<Queue>;`;
  const found = publicSignatures(added, [added.createSourceFile('lib/queue.ts', source)]);
  expect([...found.values()]).toEqual(['queue', 'Queue.start', 'Queue.run', 'Step.skip']);
});
