import { expect, test } from 'vitest';
import { disableStorages, HOOKS_FOR_ONE_TEST } from './storages.ts';

test("a copy's storage keeps its store until it is turned off, and works again afterwards", async () => {
  const storage = new HOOKS_FOR_ONE_TEST.AsyncLocalStorage<string>();
  const readLater = async () => {
    await Promise.resolve();
    const before = storage.getStore();
    disableStorages();
    return [before, storage.getStore()];
  };
  expect(await storage.run('first', readLater)).toEqual(['first', undefined]);
  expect(await storage.run('second', readLater)).toEqual(['second', undefined]);
});
