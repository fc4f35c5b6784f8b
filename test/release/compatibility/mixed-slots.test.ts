import { expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

test('the latest release sees an ordinary holder in a slot that was taken again', async () => {
  const earlier = load(RELEASED, '', '/naming');
  const stage = new Stage();
  const server = stage.process('server');
  void today.slots(server.holdfast, 'it', { size: 1 }).keep((slot) => slot.whenEnded());
  await stage.advance(1_000);
  server.network.isolate();
  await stage.advance(20_000);
  server.network.heal();
  await stage.advance(30_000);

  const old = earlier.slots(stage.process('old', { library: earlier }).holdfast, 'it', {
    size: 1,
  });
  const id = expect.stringMatching(/^server\/.{20}$/);
  expect(await stage.run(old.holders())).toMatchObject([{ id, label: 'server', number: 0 }]);
  await expect(stage.run(old.acquire())).rejects.toMatchObject({ code: 'slots-full' });
  server.die();
  await stage.advance(30_000);
  expect(await stage.run(old.acquire())).toMatchObject({ number: 0 });
});
