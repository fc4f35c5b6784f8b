/** Takes a slot, and lets a member fall sick and recover, for the test of the debug log. */
import { group } from '../../../lib/group/index.ts';
import { slots } from '../../../lib/naming/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';

const table = new VirtualTable();
const { holdfast } = table.process('server');
await table.clock.run(slots(holdfast, 'workers', { size: 1 }).using(() => {}));
let isHealthy = true;
await table.clock.run(group(holdfast, 'web').join({ id: 'a', check: () => isHealthy }));
for (isHealthy of [false, true]) await table.clock.advance(15_000);
