import { expect, test } from 'vitest';
import { counterOf } from '../../../../../../lib/core/hold/row/tickets.ts';
import { OverviewBuilder } from '../../../../../../tools/admin/scan/overview-builder.ts';
import { show } from '../../../../../../tools/cli/commands/holds/held.ts';
import { HoldStage } from '../../../../../support/features/holds.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';

test('waiters that do not fit into the queue are counted, with and without a scan', async () => {
  const stage = new HoldStage();
  const { holdfast, holds } = stage.process('holder');
  await stage.run(holdfast.lock('it').acquire());
  for (let count = 0; count < 60; count += 1) {
    void stage.process(`waiter-${count}`).holdfast.lock('it').acquire();
    await stage.clock.advance(50);
  }
  const counter = holds.client.addressOf(counterOf({ kind: 'lock', name: 'it' }));
  const items = [stage.address, counter].map((address) => stage.tables.peek(address) ?? {});
  const moreWaiting = 60 - stage.row().queue.length;
  expect(new OverviewBuilder().add(items, 0).build(stage.clock.wallMs()).held).toMatchObject([
    { moreWaiting },
  ]);
  expect((await stage.run(show(contextOf(holdfast), 'lock', 'it'))).text).toContain(
    `about ${moreWaiting} more`,
  );
});
