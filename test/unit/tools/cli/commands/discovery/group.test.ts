import { expect, test } from 'vitest';
import { members } from '../../../../../../tools/cli/commands/discovery/discovery.ts';
import { GroupStage } from '../../../../../support/features/groups.ts';
import { allowWarning } from '../../../../../support/stage/warnings.ts';

test('group tells a sick member from one that shuts down', async () => {
  allowWarning('HOLDFAST_CHECK_FAILING');
  const stage = new GroupStage();
  const a = stage.process('a');
  let isHealthy = true;
  await stage.enters(a, { id: 'fine' });
  await stage.enters(a, { id: 'sick', check: () => isHealthy });
  const stopping = await stage.enters(a, { id: 'stops', check: () => isHealthy });
  isHealthy = false;
  await stage.advance(10_000);
  void stopping.drain(60_000);
  await stage.advance(100);
  const { text, data } = await stage.run(members(a.holdfast, 'it'));
  expect(text.match(/^\w+/gm)).toEqual(['STATE', 'active', 'unhealthy', 'draining']);
  expect(data).toMatchObject({ members: [{}, { state: 'draining', unhealthy: true }, {}] });
});

test("group names each member's process", async () => {
  const stage = new GroupStage();
  await stage.enters(stage.process('encoder-7'), { id: 'one' });
  const { text, data } = await stage.run(members(stage.process('operator').holdfast, 'it'));
  expect(text).toMatch(/PROCESS +ID\n.* encoder-7 +one$/);
  expect(data).toMatchObject({ members: [{ id: 'one', label: 'encoder-7' }] });
});
