import { describe, expect, test } from 'vitest';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { BusySemaphore } from '../../support/features/busy-semaphore.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe('a busy semaphore that is shared with the latest release', () => {
  const previous: Library = load(RELEASED, '', '/recipes');

  test('is resized by each release in turn, and gives out the new number of permits', async () => {
    const scene = new BusySemaphore(today);
    const old = scene.open('old', 4, previous);
    await scene.stage.run(old.resize(6));
    await scene.stage.run(scene.operated.resize(8));
    await scene.stage.run(old.acquire({ permits: 4 }));
    await scene.stage.run(old.acquire({ permits: 4 }));
    expect((await scene.stage.run(old.tryAcquire())).acquired).toBe(false);
    await scene.stage.run(old.resize(9));
    await scene.stage.run(scene.operated.resize(10));
    expect(await scene.size()).toBe(10);
  });

  test('gets the size of the later resize, if two overlap', async () => {
    const scene = new BusySemaphore(today);
    await scene.stage.run(scene.use());
    scene.beforeWrite[1] = () => scene.open('old', 4, previous).resize(6);
    await scene.stage.run(scene.operated.resize(9));
    expect(await scene.size()).toBe(9);
  });
});
