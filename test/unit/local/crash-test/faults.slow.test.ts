import { expect, it } from 'vitest';
import { reportOf, startRig } from './rig.ts';
import { crashSample, SAMPLES } from './samples.ts';

it.each(SAMPLES)('$fault finds the bug of $handler', async (sample) => {
  const report = await reportOf(crashSample(sample, { faults: [sample.fault], isCorrect: false }));
  expect(report).toContain(
    `\`check\` returned false\n\nRun only this with faults: ['${sample.fault} `,
  );
});

it('a throttled batch processes its first item, and returns the rest to send again', async () => {
  const { crash } = await startRig();
  const handler = `
    const Keys = ['a', 'b', 'c'].map(key), steps = [];
    for (let data = Keys.map((Item) => ({ PutRequest: { Item } })); data; ) {
      steps.push('puts ' + data.length);
      ({ data } = (await send('BatchWriteItem', { RequestItems: { data } })).UnprocessedItems);
    }
    for (let data = { Keys, ConsistentRead: true }; data; ) {
      const output = await send('BatchGetItem', { RequestItems: { data } });
      steps.push('gets ' + output.Responses.data.length);
      ({ data } = output.UnprocessedKeys);
    }
    return steps.join(', ');`;
  const seen: unknown[] = [];
  await crash(handler, { faults: ['throttle'], check: ([steps]) => seen.push(steps) });
  expect(seen).toEqual(['puts 3, gets 3', 'puts 3, puts 2, gets 3', 'puts 3, gets 1, gets 2']);
});
