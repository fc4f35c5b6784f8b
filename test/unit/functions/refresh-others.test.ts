import { describe, expect, test } from 'vitest';
import { type OnChangesOptions, onChanges } from '../../../functions/index.ts';
import { config } from '../../../lib/config/index.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';

const detail = { v: 1, namespace: 'default', name: 'it' };
const RELEASED = { source: 'holdfast', 'detail-type': 'lock.released', detail };
const CHANGED = {
  ...RELEASED,
  'detail-type': 'config.changed',
  detail: { ...detail, revision: 2 },
};
const OFF = { refreshOthers: false };

/** A subscriber has cached the value 1, and 2 has just been published. */
async function afterChange(options: OnChangesOptions | undefined, library?: Library) {
  const stage = new Stage(library);
  const open = library?.config ?? config;
  const subscriber = stage.process('subscriber', { mode: 'lambda' });
  const writer = open<number>(stage.process('writer').holdfast, 'it');
  const limits = open<number>(subscriber.holdfast, 'it');
  await stage.run(writer.publish(1));
  await stage.run(limits.get());
  await stage.run(writer.publish(2));
  subscriber.sent.length = 0;
  let reading: { readonly value: number; readonly stale: boolean } | undefined;
  const read = async () => (reading = await limits.get());
  const reactions = { 'config.changed': read, 'lock.released': read };
  const handler = (library?.onChanges ?? onChanges)(reactions, options);
  const handle = (event: typeof RELEASED) => stage.run(handler(event)).then(() => reading);
  return { stage, subscriber, handle };
}

guarantee(
  'refreshOthers: false still reads the document that has changed',
  { without: 'reaction-without-refresh-trusts-every-cache' },
  async (library) => {
    const { handle } = await afterChange(OFF, library);
    return (await handle(CHANGED))?.value === 2;
  },
);

describe('refreshOthers', () => {
  test('with false, leaves another document in its cache until that expires', async () => {
    const { stage, subscriber, handle } = await afterChange(OFF);
    expect(await handle(RELEASED)).toMatchObject({ value: 1, stale: false });
    expect(subscriber.sent).toEqual([]);
    await stage.advance(6_000);
    expect(await handle(RELEASED)).toMatchObject({ value: 2 });
  });

  test('with false, calls the changed document stale while the table is away', async () => {
    const { subscriber, handle } = await afterChange(OFF);
    subscriber.network.isolate();
    expect(await handle(CHANGED)).toMatchObject({ value: 1, stale: true });
  });

  test.each([undefined, {}, { refreshOthers: true }])('is on with %o', async (options) => {
    const { handle } = await afterChange(options);
    expect(await handle(RELEASED)).toMatchObject({ value: 2 });
  });

  test('must be a boolean, and a misspelling is refused', () => {
    expect(() => onChanges({}, { refreshOthers: 'false' as never })).toThrow('true or false');
    expect(() => onChanges({}, { refreshOther: false } as never)).toThrow(
      "did you mean 'refreshOthers'",
    );
  });

  test('refuses the index that map() passes', () => {
    const reactions = { 'lock.released': () => {} };
    expect(() => [reactions].map(onChanges)).toThrow('options: expected an object');
  });
});
