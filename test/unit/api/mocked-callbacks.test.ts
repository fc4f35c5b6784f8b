import { expect, test } from 'vitest';
import { isGenerator } from '../../../lib/core/util/misread.ts';
import { guarantee } from '../../mutation/control.ts';

/** Answers every unknown property with another mock, as the automatic mocks of test tools do. */
function deepMock<Call extends () => unknown>(call: Call): Call {
  const member = (): unknown => deepMock(member);
  return new Proxy(call, {
    get: (target, name) =>
      name === 'then' || name in target ? Reflect.get(target, name) : member(),
  });
}

guarantee(
  'a deep mock as a callback is called',
  { without: 'any-tag-names-a-generator' },
  async ({ VirtualTable, once }) => {
    const table = new VirtualTable();
    const { holdfast } = table.process('a');
    const work = deepMock(() => Promise.resolve(1));
    const context = { getRemainingTimeInMillis: () => 3_000 };
    const calls = [
      async () => holdfast.lock('report').using(work),
      async () => once(holdfast, 'report', work),
      async () => holdfast.handler(work)({}, context),
    ];
    for (const call of calls) {
      if ((await table.clock.run(call().catch(String))) !== 1) return false;
    }
    return true;
  },
);

test('a generator function is recognized, also if it is asynchronous, bound, or in a mock', () => {
  function* steps() {}
  const callbacks = [steps, async function* () {}, steps.bind(undefined), deepMock(steps)];
  expect(callbacks.map(isGenerator)).toEqual([true, true, true, true]);
});
