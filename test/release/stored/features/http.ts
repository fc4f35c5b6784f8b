import { expect } from 'vitest';
import type { Holdfast } from '../../../../lib/index.ts';
import { fail, feature, type Scene, TABLES } from '../feature.ts';

const ADA = { caller: 'ada' };
const CREATED = { statusCode: 201, headers: { location: '/orders/7' }, body: 'Zoë' };

function post(key: string, body = '{"cents":1200}') {
  const requestContext = { http: { method: 'POST' } };
  return { rawPath: '/pay', headers: { 'idempotency-key': key }, body, requestContext };
}

function shopOf({ library }: Scene, holdfast: Holdfast) {
  return library.transactions(holdfast, { tables: TABLES });
}

export const HTTP = {
  'responses, and the request of a run that has failed': feature({
    async write(writer) {
      const { library, start } = writer;
      const { holdfast } = start('api');
      await library.respondOnce(holdfast, post('paid'), () => CREATED, ADA);
      await library.respondOnce(holdfast, post('late'), () => ({ statusCode: 504 }), ADA);
      await library.respondInTransaction(
        shopOf(writer, holdfast),
        post('sold'),
        () => CREATED,
        ADA,
      );
    },
    async open(reader) {
      const { library, holdfast } = reader;
      const shop = shopOf(reader, holdfast);
      const replays = [
        await library.respondOnce(holdfast, post('paid'), fail, ADA),
        await library.respondInTransaction(shop, post('sold'), fail, ADA),
      ];
      expect(replays).toMatchObject([CREATED, CREATED]);
      const other = await library.respondOnce(holdfast, post('late', '{"cents":1}'), fail, ADA);
      const retry = await library.respondOnce(holdfast, post('late'), () => CREATED, ADA);
      expect([other.statusCode, retry.statusCode]).toEqual([422, 201]);
    },
  }),
  'the method and the path of a request that has failed': feature({
    async write({ library, start }) {
      const { holdfast } = start('refunds');
      let key = '';
      const work = (_hold: unknown, given: string) => {
        key = given;
        return { statusCode: 504 };
      };
      await library.respondOnce(holdfast, post('refund'), work, ADA);
      return key;
    },
    async open({ library, holdfast }, key) {
      const status = await library.onceControl(holdfast, key).status({ content: true });
      expect(status).toMatchObject({ state: 'failed', request: 'POST /pay' });
    },
  }),
};
