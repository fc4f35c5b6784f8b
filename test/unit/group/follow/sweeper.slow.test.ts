import { guarantee } from '../../../mutation/control.ts';
import { GroupStage, LEASE_MS, SWEEP_MS, Told } from '../../../support/features/groups.ts';

guarantee(
  'a member with a heartbeat since the sweep is not removed',
  { without: 'group-kill-unconditional' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, watcher] = await stage.processes('a', 'w');
    const told = new Told(stage.group(watcher, { sweepMs: 5 * LEASE_MS }).watch());
    await stage.enters(a);
    await stage.advance(15 * LEASE_MS);
    return !told.words.includes('expired a');
  },
);

guarantee(
  'a member that died while it was leaving is gone from the views',
  { without: 'group-end-untold' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    const told = stage.watches(watcher);
    await stage.enters(b);
    const membership = await stage.enters(a);
    await stage.until(() => told.words.includes('joined a'));
    void membership.leave();
    await stage.until(() => !stage.members().includes('a'));
    a.die();
    await stage.advance(3 * SWEEP_MS);
    return told.words.includes('left a');
  },
);

guarantee(
  'a view never has older members than its revision says',
  { without: 'group-view-of-newer-head' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, b, watcher] = await stage.processes('a', 'b', 'w');
    const told = new Told(stage.group(watcher, { pollMs: 200, sweepMs: 60_000 }).watch());
    await stage.advance(2_000);
    // A response with the members before b joined, delayed for longer than a poll.
    const slow = watcher.network.onNextQuery({ kind: 'delay-answer', byMs: 900 });
    await stage.enters(a);
    await stage.until(() => slow.hit);
    await stage.advance(20);
    await stage.enters(b);
    await stage.advance(20 * SWEEP_MS);
    return told.words.includes('joined b');
  },
);

guarantee(
  'a process that was cut off from the table does not declare all others dead',
  { without: 'group-sick-observer-believed' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, watcher] = await stage.processes('a', 'w');
    const told = stage.watches(watcher);
    await stage.enters(a);
    await stage.advance(3 * SWEEP_MS);
    // The outage also affects the member, which comes back a moment later.
    for (const each of [a, watcher]) each.network.isolate();
    await stage.advance(3 * LEASE_MS);
    watcher.network.heal();
    await stage.advance(0.9 * SWEEP_MS);
    a.network.heal();
    await stage.advance(LEASE_MS);
    return !told.words.includes('expired a');
  },
);

guarantee(
  'a sweeper whose clock jumped ahead does not stop others from sweeping',
  { without: 'group-swept-in-the-future' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a, first, second] = await stage.processes('a', 'w1', 'w2');
    stage.watches(first);
    await stage.enters(a);
    await stage.advance(SWEEP_MS);
    const told = stage.watches(second);
    // The clock jumps between two sweeps.
    await stage.advance(SWEEP_MS + 100);
    if (stage.head()?.sweptBy !== 'w1') throw new Error('the other one sweeps');
    first.clock.stepWall(3_600_000);
    first.network.isolate('answers-only');
    await stage.advance(SWEEP_MS);
    first.die();
    a.die();
    await stage.advance(2 * LEASE_MS);
    return told.words.includes('expired a');
  },
);
