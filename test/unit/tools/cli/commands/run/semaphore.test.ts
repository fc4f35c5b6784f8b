import { expect, test } from 'vitest';
import { localHoldfast } from '../../../../../../lib/local/index.ts';
import { openSemaphore, resize } from '../../../../../../tools/cli/commands/run/semaphore.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';

test('lock -n names the command that resizes its semaphore, and works after it', async () => {
  await using holdfast = await localHoldfast();
  expect(await resize(holdfast, 'builds', 2)).toMatchObject({ exitCode: 1 });
  await using _first = await (await openSemaphore(contextOf(holdfast), 'builds', 1)).acquire();
  await expect(openSemaphore(contextOf(holdfast), 'builds', 2)).rejects.toThrow(
    'semaphore resize builds 2',
  );
  expect((await resize(holdfast, 'builds', 2)).data).toMatchObject({ permits: 2, previous: 1 });
  const resized = await openSemaphore(contextOf(holdfast), 'builds', 2);
  await using _second = await resized.acquire({ timeoutMs: 3_000 });
  expect(await resized.tryAcquire()).toMatchObject({ acquired: false });
  await expect(resize(holdfast, 'builds', 1)).rejects.toMatchObject({ code: 'permits-held' });
});
