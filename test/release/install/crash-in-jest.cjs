/** A user's crash test under Jest, whose fake date the handler's thread must not see. */
const { writeFileSync } = require('node:fs');
const { startLocalStack } = require('holdfast/local');

const HANDLER = `
  const holdfast = new (require('holdfast').Holdfast)();
  exports.handler = holdfast.handler(() => holdfast.lock('a').using(() => ({ isReal: Date.now() > 1e12 })));`;

test('a crash test', async () => {
  writeFileSync('handler.cjs', HANDLER);
  const stack = await startLocalStack();
  jest.useFakeTimers({ now: 0 });
  const { runs } = await stack
    .crashTest('handler.cjs', {
      events: [{}],
      faults: ['kill-after'],
      check: (results) => expect(results).toStrictEqual([{ isReal: true }]),
    })
    .finally(() => stack.stop());
  expect(runs).toBeGreaterThan(1);
}, 120_000);
