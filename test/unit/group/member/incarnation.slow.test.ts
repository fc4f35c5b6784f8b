import type { WriteStatement } from '../../../../lib/core/table/engine.ts';
import { guarantee } from '../../../mutation/control.ts';
import { GroupStage, LEASE_MS, SWEEP_MS } from '../../../support/features/groups.ts';
import { nameOfWrite } from '../../../support/stage/request-name.ts';

const isJoin = (statement: WriteStatement) => nameOfWrite(statement) === 'joined';

guarantee(
  'a late copy of its first heartbeat does not revive a dead member',
  { without: 'group-dead-deleted-at-once' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, watcher] = await stage.processes('a', 'w');
    const told = stage.watches(watcher);
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 60_000 }, isJoin);
    await stage.enters(a, { leaseMs: 30_000 });
    a.die();
    await stage.until(() => told.words.includes('expired a'));
    await stage.advance(5 * SWEEP_MS);
    // The next sweep would end a revived member again.
    watcher.die();
    await stage.advance(60_000);
    return stage.members().length === 0;
  },
);

guarantee(
  'a late copy of its first heartbeat does not bring back a member that left',
  { without: 'group-left-row-deleted' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, watcher] = await stage.processes('a', 'w');
    const told = stage.watches(watcher);
    a.network.onNextWrite({ kind: 'delay', byMs: 10_000 }, isJoin);
    const membership = await stage.enters(a, { leaseMs: 30_000 });
    await stage.until(() => told.words.includes('joined a'));
    await stage.run(membership.leave());
    await stage.advance(12_000);
    return stage.members().length === 0;
  },
);

guarantee(
  'a change with a lost response is repeated with a later heartbeat',
  { without: 'group-change-given-up' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, watcher] = await stage.processes('a', 'w');
    const told = stage.watches(watcher);
    const membership = await stage.enters(a, { leaseMs: 60_000 });
    a.network.isolate();
    const failing = membership.update({ weight: 2 }).then(
      () => false,
      () => true,
    );
    if (!(await stage.run(failing))) throw new Error('it had a response');
    a.network.heal();
    await stage.advance(30_000);
    return told.words.includes('updated a');
  },
);

guarantee(
  'a newer process takes over the id of an older one, which is told',
  {
    without: { 'group-older-not-told': 'olderEnds', 'group-believes-itself-in': 'updateIsRefused' },
  },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b] = await stage.processes('a', 'b');
    const older = await stage.enters(a, { id: 'same' });
    const newer = await stage.enters(b, { id: 'same' });
    const updating = older.update({ weight: 2 }).then(
      () => false,
      (error: { readonly reason?: string }) => error.reason === 'taken',
    );
    const isRefused = await stage.run(updating);
    await stage.advance(LEASE_MS);
    return {
      updateIsRefused: isRefused,
      olderEnds: older.state === 'ended',
      newerStays: newer.state === 'joined',
    };
  },
);

guarantee(
  'if two processes join under one id at the same moment, one stays',
  { without: 'group-joins-unseen' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b] = await stage.processes('a', 'b');
    const both = await Promise.all([a, b].map((each) => stage.enters(each, { id: 'same' })));
    await stage.advance(2 * LEASE_MS);
    return both.filter(({ state }) => state === 'joined').length === 1;
  },
);

guarantee(
  'a process that wakes up leaves its id to its replacement',
  { without: { 'group-older-takes-it-back': 'newerKeepsId' } },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b] = await stage.processes('a', 'b');
    const older = await stage.enters(a, { id: 'same' });
    const { signal } = older;
    a.clock.pause();
    await stage.advance(2 * LEASE_MS);
    const newer = await stage.enters(b, { id: 'same' });
    const { incarnation } = newer;
    a.clock.resume();
    await stage.advance(5 * LEASE_MS);
    if (!signal.aborted) throw new Error('the older was not told');
    const { members } = await stage.run(stage.group(b).view());
    return {
      newerKeepsId: members.map((member) => member.incarnation).join() === incarnation,
      newerStaysJoined: newer.state === 'joined',
      olderEnds: older.state === 'ended',
    };
  },
);

guarantee(
  'members join again after the table was restored from an older backup',
  { without: { 'group-restored-unnoticed': 'seesNewIncarnations' } },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    const told = stage.watches(watcher);
    for (const each of [a, b]) await stage.enters(each);
    await stage.advance(3 * SWEEP_MS);
    watcher.clock.pause();
    await stage.goesBack();
    // Two members have joined again, so the head has the same revision as before.
    await stage.advance(2 * LEASE_MS);
    // Another process sweeps, or the watcher's own sweep would miss the old rows.
    stage.watches(a);
    await stage.advance(100);
    watcher.clock.resume();
    await stage.advance(SWEEP_MS / 2);
    const incarnations = stage.memberRows().map(({ incarnation }) => incarnation);
    const seen = told.events.at(-1)?.view.members.map(({ incarnation }) => incarnation) ?? [];
    return {
      seesBoth: seen.length === 2,
      seesNewIncarnations: seen.every((incarnation) => incarnations.includes(incarnation)),
    };
  },
);
