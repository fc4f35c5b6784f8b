import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

/** A reader that knows the table's time, and a row for it to read. */
async function start(lib: Library) {
  const stage = new Stage(lib);
  const [holder, reader] = await stage.processes('holder', 'reader');
  await stage.run(holder.holdfast.lock('it').acquire());
  const { client } = lib.runtimeOf(reader.holdfast);
  const address = client.addressOf({ kind: 'lock', name: 'it' });
  const read = async () => {
    const reply = await stage.run(client.read(address, true, (_, readAt) => readAt));
    return 'row' in reply ? reply.row : undefined;
  };
  return { stage, holder, reader, time: client.time, read };
}

test('a quick read is judged by the present time, and a row without a stamp by none', async () => {
  const { time, read } = await start(await loadLibrary());
  expect(time.asOf(await read())).toEqual(time.now());
  expect(time.asOf(undefined).earliest).toBe(-Infinity);
});

guarantee(
  'a row keeps its time through a freeze that neither clock shows',
  { without: 'unseen-freeze-ages-no-row' },
  async (lib) => {
    const { stage, reader, time, read } = await start(lib);
    const readAt = await read();
    const readMs = stage.clock.wallMs();
    reader.clock.suspend();
    await stage.advance(30_000);
    reader.clock.resume();
    reader.clock.stepWall(-30_000);
    await read();
    await read();
    expect(time.now().earliest).toBeGreaterThan(readMs + 25_000);
    return time.asOf(readAt).earliest <= readMs;
  },
);

guarantee(
  'a pause of an hour brings no dead holder to life',
  { without: 'pause-counted-twice' },
  async (lib) => {
    const { stage, holder, reader, read } = await start(lib);
    holder.die();
    await stage.advance(20_000);
    await read();
    const isHeld = reader.holdfast.lock('it').isHeld();
    await stage.advance(1);
    reader.clock.pause();
    await stage.advance(3_600_000);
    reader.clock.resume('answers-first');
    return !(await stage.run(isHeld));
  },
);

guarantee(
  'a response that has waited through a freeze tells no time',
  { without: 'frozen-response-tells-the-time' },
  async (lib) => {
    const { stage, reader, time, read } = await start(lib);
    const stopWatching = lib.runtimeOf(reader.holdfast).client.scopes.awakeClock.watch();
    stage.clock.startTimer(1, () => reader.clock.pause());
    stage.clock.startTimer(30_000, () => reader.clock.resume('answers-first'));
    expect(await read()).toBeDefined();
    stopWatching();
    return !time.isKnown;
  },
);
