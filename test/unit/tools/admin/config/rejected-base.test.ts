import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { config } from '../../../../../lib/config/index.ts';
import { VirtualTable } from '../../../../../lib/testing/index.ts';
import { describeRejectedBase } from '../../../../../tools/admin/config/rejected-base.ts';
import { captureWarnings } from '../../../../support/stage/warnings.ts';

/** The reader web-1 rejects version 2, and then looks no more. */
async function withRejection() {
  captureWarnings();
  const table = new VirtualTable();
  const operator = table.process('operator');
  const publish = (value: number) =>
    table.clock.run(config(operator.holdfast, 'limit').publish(value));
  const read = async (label: string) => {
    const options = { schema: z.number().min(1, 'too\u001bsmall'), report: true, pollMs: 600_000 };
    await table.clock.run(config(table.process(label).holdfast, 'limit', options).ready());
    await table.clock.advance(2_000);
  };
  const warningFor = (base: number) =>
    table.clock.run(describeRejectedBase(operator.holdfast, 'limit', { base, version: base + 1 }));
  await publish(5);
  await publish(0);
  await read('web-1');
  return { table, operator, publish, read, warningFor };
}

describe('the warning about a rejected base', () => {
  it('names the readers and their issues, as text', async () => {
    const { warningFor } = await withRejection();
    expect(await warningFor(2)).toBe(
      'Version 2 of limit is rejected by web-1: too\\u001bsmall. ' +
        "Unless this change corrects that, those processes won't get it",
    );
  });

  it('leaves no doubt if a reader has already rejected the change itself', async () => {
    const { warningFor } = await withRejection();
    expect(await warningFor(1)).toContain('That version has this change');
  });

  it('counts an older rejection until a reader accepts a later version', async () => {
    const { publish, read, warningFor } = await withRejection();
    await publish(6);
    expect(await warningFor(3)).toContain('Version 2');
    await read('web-2');
    expect(await warningFor(3)).toBeUndefined();
  });

  it('is given up soon in an outage, because the change is published already', async () => {
    const { table, operator, warningFor } = await withRejection();
    operator.network.isolate();
    const startMs = table.clock.monotonicMs();
    expect(await warningFor(2)).toBeUndefined();
    expect(table.clock.monotonicMs() - startMs).toBeLessThanOrEqual(3_100);
  });
});
