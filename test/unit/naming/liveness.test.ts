/** Names under a hold whose entry changes, or can't be checked. */
import { describe, expect, test } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Call } from '../../support/stage/call.ts';
import { Stage } from '../../support/stage/stage.ts';

async function begin(library: Library) {
  const stage = new Stage(library);
  const [a, b, c] = await stage.processes('a', 'b', 'c');
  const hosts = ({ holdfast }: typeof a) => library.names(holdfast, 'hosts');
  /** True if `c` is refused the name. */
  const isTaken = () =>
    stage.run(hosts(c).claim('db', { owner: 'rival' })).then(
      () => false,
      (error) => {
        expect(error).toMatchObject({ code: 'name-taken' });
        return true;
      },
    );
  return { stage, a, b, c, hosts, isTaken };
}

async function beginReading(library: Library) {
  const scene = await begin(library);
  const { stage, a, hosts } = scene;
  const reading = await stage.run(library.readWriteLock(a.holdfast, 'it').read.acquire());
  await stage.run(hosts(a).claim('db', { owner: 'a', under: reading }));
  return { ...scene, reading };
}

for (const leaseMs of [15_000, 600_000]) {
  guarantee(
    `a name lasts until the holder is told of a gentle end, with a lease of ${leaseMs} ms`,
    { without: 'tombstone-keeps-no-name' },
    async (library) => {
      const { stage, a, b, hosts, isTaken } = await begin(library);
      const under = await stage.run(a.holdfast.lock('it').acquire({ leaseMs }));
      await stage.run(hosts(a).claim('db', { owner: 'a', under }));
      await stage.run(b.holdfast.lock('it').end(under.grant.id));
      const wasKept = await isTaken();
      expect(under.signal.aborted).toBe(false);
      await stage.until(() => under.signal.aborted, leaseMs);
      await stage.advance(3_000);
      expect(await isTaken()).toBe(false);
      return wasKept;
    },
  );
}

guarantee(
  'a name lasts through an upgrade that is canceled',
  { without: 'converted-hold-keeps-no-name' },
  async (library) => {
    const { stage, a, reading, isTaken } = await beginReading(library);
    const stop = new AbortController();
    const upgrade = new Call(reading.tryUpgrade({ signal: stop.signal }));
    await stage.until(() => a.count('converted') === 1);
    stop.abort(new Error('canceled'));
    await stage.advance(2_000);
    expect(upgrade.error).toBe(stop.signal.reason);
    expect(reading.signal.aborted).toBe(false);
    return isTaken();
  },
);

guarantee(
  'a name lasts through an upgrade and a downgrade, and ends with the last hold',
  { without: { 'converted-hold-keeps-no-name': 'lastsThroughUpgrade' } },
  async (library) => {
    const { stage, b, hosts, reading, isTaken } = await beginReading(library);
    const writing = await stage.run(reading.tryUpgrade());
    if (writing === undefined) throw new Error('the upgrade was refused');
    const listed = await stage.run(hosts(b).list());
    const again = await stage.run(writing.downgrade());
    const found = await stage.run(hosts(b).resolve('db'));
    await stage.run(again.release());
    expect(await isTaken()).toBe(false);
    return { lastsThroughUpgrade: listed.length === 1, lastsThroughDowngrade: found !== undefined };
  },
);

for (const lookUp of ['resolve', 'list'] as const) {
  for (const change of ['confirmed', 'moved'] as const) {
    guarantee(
      `${lookUp} shows a name that is ${change} between its two reads`,
      { without: 'confirmed-name-looks-free' },
      async (library) => {
        const { stage, a, b, hosts, reading } = await beginReading(library);
        const next = await stage.run(a.holdfast.lock('next').acquire());
        b.next(lookUp === 'list' ? 'query' : 'read', { kind: 'delay-answer', byMs: 200 });
        const directory = hosts(b);
        const found =
          lookUp === 'list' ? directory.list().then(([first]) => first) : directory.resolve('db');
        await stage.advance(20);
        const terms = change === 'moved' ? { under: next } : {};
        await stage.run(hosts(a).claim('db', { owner: 'a', ...terms }));
        await stage.run(reading.release());
        return (await stage.run(found))?.owner === 'a';
      },
    );
  }
}

describe('a lookup of a name whose hold ended long ago', () => {
  test.each(['release', 'death'])('reads the name once after a %s, on a far table', async (end) => {
    const { stage, a, b, hosts, reading } = await beginReading(await loadLibrary());
    if (end === 'death') a.die();
    else await stage.run(reading.release());
    await stage.advance(600_000);
    stage.travelMs = 100;
    b.sent.length = 0;
    expect(await stage.run(hosts(b).resolve('db'))).toBeUndefined();
    expect(await stage.run(hosts(b).list())).toEqual([]);
    expect(b.sent).toEqual(['read', 'read', 'query', 'read']);
  });
});
