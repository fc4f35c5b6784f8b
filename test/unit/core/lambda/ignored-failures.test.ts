import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';

const QUEUE = 'arn:aws:sqs:eu-west-1:123456789012:parcels';
const FAILURE = { batchItemFailures: [{ itemIdentifier: 'm1' }] };

beforeEach(() => void vi.stubEnv('HOLDFAST_NON_REPORTING_QUEUES', `${QUEUE}-old,${QUEUE}`));
afterEach(() => void vi.unstubAllEnvs());

function invoke(library: Library, event: unknown, result: unknown): Promise<unknown> {
  const table = new library.VirtualTable();
  const fn = table.function('ship', ({ holdfast }) => holdfast.handler(() => result));
  return table.clock.run(fn.invoke(event));
}

guarantee(
  'the wrapper throws instead of returning failures that Lambda would delete',
  { without: 'ignored-failures-returned' },
  async (library) => {
    const event = library.sqsEvent(['parcel'], { queue: QUEUE });
    const outcome = await invoke(library, event, FAILURE).catch((error) => error.code);
    return outcome === 'batch-failed';
  },
);

test.each([
  ['failures of another queue', surface.sqsEvent(['parcel'], { queue: `${QUEUE}-new` }), FAILURE],
  ['failures without an event', undefined, FAILURE],
  ['an empty list', surface.sqsEvent(['parcel'], { queue: QUEUE }), { batchItemFailures: [] }],
  ['nothing', surface.sqsEvent(['parcel'], { queue: QUEUE }), undefined],
])('the wrapper returns %s', async (_, event, result) => {
  expect(await invoke(surface, event, result)).toBe(result);
});
