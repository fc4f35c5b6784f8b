/**
 * Changes the entry of a hold, and checks that whatever depends on the hold lasts until its holder
 * has been told, and ends with the holder.
 */
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Hold } from '../../../lib/index.ts';
import type { Library } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { FAULT_NAMES, type FaultName } from '../faults.ts';
import { afterRequest, aim, atEachRequest, type Mishap } from '../sweep/mishaps.ts';
import type { ChangeScene, Held } from './change-scenes.ts';
import { failsWith } from './hold-scenes.ts';
import type { Cast } from './sweep.ts';

const LEASES_MS = [15_000, 600_000];
/** In leases: new, just before the entry is bound to a session, just after, and past its own end. */
const AGES = [0, 0.32, 0.4, 1.2];
/** The rival looks this many leases after the change has begun, until the holder has been told. */
const LOOKS = [0, 0.01, 0.05, 0.15, 0.3, 0.5, 0.7, 0.9, 1.1, 1.6];
/** Longer than a call retries. */
const OUTAGE_MS = 9_000;
/** For the uncertainty of the table's clock. */
const MARGIN_MS = 5_000;

const INTERRUPTIONS = ['canceled', 'outage'] as const;

type Trouble = Mishap<FaultName | (typeof INTERRUPTIONS)[number]>;

interface Run {
  readonly leaseMs: number;
  readonly age: number;
  readonly trouble?: Trouble;
}

/** Returns a line for each dependent that ends too early or too late in a run. */
export async function sweepChanges(lib: Library, scene: ChangeScene, picks = () => true) {
  const wrong: string[] = [];
  let runs = 0;
  const observe = async (run: Run) => {
    const { findings, requests } = await play(lib, scene, run);
    const { leaseMs, age, trouble } = run;
    const how = trouble ? `${trouble.name} at ${trouble.at}` : 'no fault';
    wrong.push(...findings.map((each) => `${each}: lease ${leaseMs} ms, age ${age}, ${how}`));
    runs += 1;
    return requests;
  };
  for (const leaseMs of LEASES_MS) {
    for (const age of AGES.filter(picks)) {
      const requests = await observe({ leaseMs, age });
      if (requests === 0) throw new Error('the change has sent no request');
      const troubles = atEachRequest([...FAULT_NAMES, ...INTERRUPTIONS], requests);
      for (const trouble of scene.isTroubled ? troubles.filter(picks) : []) {
        await observe({ leaseMs, age, trouble });
      }
    }
  }
  return { runs, wrong };
}

async function play(lib: Library, scene: ChangeScene, { leaseMs, age, trouble }: Run) {
  const stage = new Stage(lib);
  const [holder, caller, operator] = await stage.processes('holder', 'caller', 'operator');
  const cast = { lib, stage, holder, caller };
  const held = await stage.run(scene.hold(cast, leaseMs));
  const dependents = new Map(Object.entries(await stage.run(dependentsOf(cast, held))));
  await stage.advance(age * leaseMs);

  const actor = scene.by === 'holder' ? holder : operator;
  const canceling = new AbortController();
  if (trouble?.name === 'canceled') afterRequest(stage, actor, trouble.at, () => canceling.abort());
  else if (trouble?.name === 'outage') {
    afterRequest(stage, actor, trouble.at, () => {
      actor.network.isolate();
      stage.clock.startTimer(OUTAGE_MS, () => actor.network.heal());
    });
  } else if (trouble) await aim(stage, actor, { name: trouble.name, at: trouble.at });

  const beganMs = stage.clock.monotonicMs();
  const sent = actor.sent.length;
  let requests = 0;
  const changing = scene
    .change(held, { ...cast, holdfast: actor.holdfast, signal: canceling.signal })
    .catch((error) => {
      if (trouble === undefined) throw error;
    })
    .then(() => {
      requests = actor.sent.length - sent;
    });

  const endedMs = new Map<string, number>();
  const look = () =>
    Promise.all(
      [...dependents].map(async ([name, lasts]) => {
        if (!endedMs.has(name) && !(await lasts())) endedMs.set(name, stage.clock.monotonicMs());
      }),
    );
  const watch = async () => {
    await Promise.race([changing, sleep(stage.clock, 50)]);
    for (const leases of LOOKS) {
      await sleep(stage.clock, Math.max(0, beganMs + leases * leaseMs - stage.clock.monotonicMs()));
      await look();
      if (requests > 0 && held.toldMs() !== undefined) return;
    }
  };
  await stage.run(Promise.all([changing, watch()]));

  const toldMs = held.toldMs() ?? Infinity;
  const early = [...endedMs].filter(([, atMs]) => atMs < toldMs && !scene.isImmediate);
  const findings = early.map(([name]) => `${name} before the holder was told`);
  if (scene.isImmediate && endedMs.size === 0) findings.push('nothing ended at once');
  holder.die();
  operator.die();
  await stage.advance(leaseMs + MARGIN_MS);
  await stage.run(look());
  for (const name of dependents.keys()) {
    if (!endedMs.has(name)) findings.push(`${name} not even after the holder's death`);
  }
  if (await stage.run(isGuarded(cast, held))) findings.push('the guard passes beside the rival');
  return { findings, requests };
}

/** Returns the calls of a rival. Each tells if what it asks for is still the holder's. */
async function dependentsOf(cast: Cast, { under, isTaken }: Held) {
  const { lib, holder, caller } = cast;
  if (under === undefined) return { 'a rival gets the hold': isTaken };
  const hosts = lib.names(caller.holdfast, 'hosts');
  const shop = lib.transactions(caller.holdfast, { tables: {} });
  const rival = { owner: 'caller' };
  for (const name of ['a', 'b', 'c']) {
    await lib
      .names(holder.holdfast, 'hosts')
      .claim(name, { owner: 'holder', under: under as Hold });
  }
  return {
    'a rival gets the hold': isTaken,
    'names.claim succeeds': () => failsWith('name-taken', hosts.claim('a', rival)),
    'tx.claim succeeds': () =>
      failsWith(
        'name-taken',
        shop.transact((tx) => tx.claim(hosts, 'b', rival)),
      ),
    'resolve finds nobody': async () => (await hosts.resolve('c')) !== undefined,
    'list finds nobody': async () => (await hosts.list()).some(({ name }) => name === 'c'),
  };
}

async function isGuarded({ lib, caller }: Cast, { guard }: Held): Promise<boolean> {
  const shop = lib.transactions(caller.holdfast, { tables: {} });
  const guarded = shop.transact((tx) => tx.guard({ guard: () => guard }));
  return !(await failsWith('fence-lost', guarded));
}
