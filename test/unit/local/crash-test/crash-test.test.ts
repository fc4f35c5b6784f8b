import { expect, test } from 'vitest';
import { reportOf, startRig } from './rig.ts';

test('a crash test tells the story of a double count, and can repeat or skip that run', async () => {
  const { crash, get } = await startRig();
  const handler = `await send('UpdateItem', increment); console.log('counted');`;
  const cause = new Error('counted twice');
  async function check() {
    if ((await get('count'))?.n !== 1) throw cause;
  }
  const name = 'kill-after data UpdateItem #1 events[0]';
  const error = await crash(handler, { check, faults: [name] }).catch((thrown) => thrown);
  expect(error.cause).toBe(cause);
  expect(error.message.split('\n')).toEqual([
    'events[0] goes wrong if it is killed just after: UpdateItem data id=count ADD n :one',
    '',
    'A  gets events[0]',
    'A  UpdateItem data id=count ADD n :one',
    'A  is killed',
    '   (1 min later)',
    'B  gets events[0]',
    'B  UpdateItem data id=count ADD n :one',
    'B  returns null',
    '',
    'Error: counted twice',
    '',
    'Last output:',
    'B  counted',
    '',
    `Run only this with faults: ['${name}'], or accept it with \`skip\`.`,
  ]);
  const faults = ['kill-after', 'kill-before'];
  expect(await crash(handler, { check, faults, skip: [name] })).toEqual({ runs: 2 });
});

test('a crash test blames no fault for a counter that setup forgets', async () => {
  const { crash } = await startRig();
  let calls = 0;
  const report = await reportOf(crash(`await put('a');`, { check: () => ++calls === 1 }));
  expect(report).toMatch(/^the test fails without a fault.*returned false.*passed before.*setup/s);
  expect(report).not.toContain('kill');
});
