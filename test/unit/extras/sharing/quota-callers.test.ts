import { expect, test, vi } from 'vitest';
import { quota } from '../../../../lib/api/sharing.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';

const open = ({ holdfast }: Process, concurrency?: number) =>
  quota(holdfast, 'it', { limit: 1_000, perMs: 60_000, concurrency });
const NOW = { timeoutMs: 0 };
const TIMEOUT = { code: 'acquire-timeout', cause: undefined };

test('timeoutMs 0 gets free units, also beyond the present share, and no others', async () => {
  const stage = new Stage();
  const [a, b] = [open(stage.process('a'), 5), open(stage.process('b'), 5)];
  for (const units of [1, 100, 899]) expect(await stage.run(a.use(units, () => 1, NOW))).toBe(1);
  await expect(
    stage.run(
      a.use(1, () => 1, NOW),
      1,
    ),
  ).rejects.toMatchObject(TIMEOUT);
  await expect(
    stage.run(
      b.use(1, () => 1, NOW),
      1_000,
    ),
  ).rejects.toMatchObject(TIMEOUT);
});

test('each caller has its own limit, and one that leaves lets the next go ahead', async () => {
  const stage = new Stage();
  const shared = open(stage.process('a'));
  await stage.run(shared.use(600, () => {}));
  const never = vi.fn();
  const large = shared.use(600, never, { timeoutMs: 5_000 }).catch(({ code }) => code);
  expect(await stage.run(Promise.all([large, shared.use(1, () => 'small')]), 6_100)).toEqual([
    'acquire-timeout',
    'small',
  ]);
  expect(never).not.toHaveBeenCalled();
});

test('a timeout in an outage names its cause', async () => {
  const stage = new Stage();
  const a = stage.process('a');
  a.isCutOff = () => true;
  const using = open(a).use(1, () => 1, { timeoutMs: 2_000 });
  const error = { code: 'acquire-timeout', cause: { code: 'store-unavailable' } };
  await expect(stage.run(using, 3_001)).rejects.toMatchObject(error);
});

test('close() waits for a running call, and then frees its place', async () => {
  const stage = new Stage();
  const [a, b] = [stage.process('a'), stage.process('b')];
  const ended = vi.fn();
  void open(a, 1).use(1, () => sleep(a.clock, 5_000).then(ended));
  await stage.advance(500);
  await stage.run(a.holdfast.close());
  expect(ended).toHaveBeenCalled();
  expect(await stage.run(open(b, 1).use(1, () => 'b', NOW))).toBe('b');
});
