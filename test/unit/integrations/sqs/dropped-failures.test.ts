import { describe, expect, test } from 'vitest';
import type { SqsEvent, SqsHandler } from '../../../../lib/integrations/sqs/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';
import { type Parcel, STANDARD, setUp, standard, WAYS } from './set-up.ts';

type Around = (consume: SqsHandler, event: SqsEvent) => Promise<unknown>;

const forgetToReturn: Around = async (consume, event) => void (await consume(event));

describe.each(WAYS)('a handler around %s', (way) => {
  /** Returns the result or the error's code of each event. The parcel `bad` fails. */
  async function invoke(library: Library, around: Around, ...events: unknown[]) {
    const { table, deploy } = setUp(library);
    const ship = ({ id }: Parcel) => new Response('', { status: id === 'bad' ? 500 : 200 });
    const options = { id: ({ id }: Parcel) => id };
    const { fn } = deploy(({ holdfast, shop }) => {
      const consume =
        way === 'consumeOnce'
          ? library.consumeOnce(holdfast, 'ship', ship, options)
          : library.consumeInTransaction(shop, 'ship', (_, parcel) => ship(parcel), options);
      return (event) => around(consume, event) as never;
    });
    const outcomes: unknown[] = [];
    for (const event of events) {
      outcomes.push(await table.clock.run(fn.invoke(event as SqsEvent)).catch(({ code }) => code));
    }
    return outcomes;
  }

  guarantee(
    'that forgets to return the failures throws, but not for the next healthy batch',
    { without: 'sqs-dropped-list-accepted' },
    async (library) => {
      const events = [standard(['a', 'bad']), standard(['b'])];
      const [failed, healthy] = await invoke(library, forgetToReturn, ...events);
      expect(healthy).toBeUndefined();
      return failed === 'batch-failed';
    },
  );

  test('that swallows the error for an unlisted queue throws, also with copied records', async () => {
    const swallow: Around = (consume, event) => consume(structuredClone(event)).catch(() => 'ok');
    const event = standard(['bad'], { queue: `${STANDARD}-unlisted` });
    expect(await invoke(surface, swallow, event)).toEqual(['batch-failed']);
  });

  test('may return a list of its own', async () => {
    const park: Around = (consume, event) => consume(event).then(() => ({ batchItemFailures: [] }));
    expect(await invoke(surface, park, standard(['bad']))).toEqual([{ batchItemFailures: [] }]);
  });

  test('may return nothing for messages that Lambda has not delivered', async () => {
    const poll: Around = (consume) => forgetToReturn(consume, standard(['bad']));
    expect(await invoke(surface, poll, {}, standard(['a']))).toEqual([undefined, undefined]);
  });
});
