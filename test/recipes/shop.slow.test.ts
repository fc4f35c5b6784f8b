/** The ticket shop's orders in virtual time, which the shop's own tests don't have. */
import { readFileSync } from 'node:fs';
import { buildSync } from 'esbuild';
import * as valibot from 'valibot';
import { expect, test } from 'vitest';
import { config } from '../../lib/config/index.ts';
import * as core from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { applyEdit, type Edit, evaluate } from './load.ts';

const FOLDER = 'examples/serverless/src';
/** The function reaches DynamoDB only through Holdfast. */
const UNUSED_CLIENTS = {
  '@aws-sdk/client-dynamodb': { DynamoDBClient: class {} },
  '@aws-sdk/lib-dynamodb': { DynamoDBDocument: { from() {} } },
};

type Handler = (request: object) => Promise<{ statusCode: number; body: string }>;

async function deploy(settings: object, edit?: Edit) {
  captureWarnings();
  const source = applyEdit(readFileSync(`${FOLDER}/orders.ts`, 'utf8'), edit);
  const [bundle] = buildSync({
    stdin: { contents: `${source}export default handler;`, loader: 'ts', resolveDir: FOLDER },
    bundle: true,
    packages: 'external',
    format: 'cjs',
    write: false,
    tsconfigRaw: {},
  }).outputFiles;
  const table = new VirtualTable({ tables: { data: ['id'] } });
  await table.clock.run(config(table.process('operator').holdfast, 'settings').publish(settings));
  const orders = table.function(
    'orders',
    ({ holdfast }) => {
      function Holdfast() {
        return holdfast;
      }
      const modules = { ...UNUSED_CLIENTS, valibot, holdfast: { ...core, Holdfast } };
      return evaluate<Handler>(
        bundle?.text ?? '',
        { process: { env: { DATA_TABLE: 'data' } } },
        modules,
      );
    },
    { timeoutMs: 30_000 },
  );
  const order = (seats: number) =>
    table.clock.run(
      orders.invoke({
        headers: { 'idempotency-key': 'a' },
        requestContext: { http: { method: 'POST' }, authorizer: { iam: { userId: 'ada' } } },
        body: JSON.stringify({ seats }),
      }),
    );
  return { table, network: orders.network, order };
}

test("the shop doesn't sell the seats of its fallback after an outage", async () => {
  const statusesOf = async (edit?: Edit) => {
    const { table, network, order } = await deploy({ ordersPerHour: 5, seats: 50 }, edit);
    network.isolate();
    table.clock.startTimer(10_000, () => network.heal());
    const first = await order(60);
    await table.clock.advance(5_000);
    return [first.statusCode, (await order(60)).statusCode];
  };
  expect(await statusesOf()).toEqual([503, 409]);
  expect(await statusesOf({ find: 'stale || ', replace: '' })).toEqual([201, 201]);
});

test("the shop doesn't sell the seats of its fallback if its only settings are invalid", async () => {
  const statusOf = async (edit?: Edit) =>
    (await (await deploy({ seats: 50 }, edit)).order(60)).statusCode;
  expect(await statusOf()).toBe(503);
  expect(await statusOf({ find: ' || rejected', replace: '' })).toBe(201);
});

test("the shop doesn't sell the seats of an earlier version if the newest is invalid", async () => {
  const statusOf = async (edit?: Edit) => {
    const { table, order } = await deploy({ ordersPerHour: 5, seats: 200 }, edit);
    await table.clock.run(
      config(table.process('admin').holdfast, 'settings').publish({ seats: 50 }),
    );
    return (await order(60)).statusCode;
  };
  expect(await statusOf()).toBe(503);
  expect(await statusOf({ find: ' || rejected', replace: '' })).toBe(201);
});

test('a request that is repeated after two weeks gets its first order', async () => {
  const laterNumber = async (edit?: Edit) => {
    const { table, order } = await deploy({ ordersPerHour: 5, seats: 50 }, edit);
    await order(2);
    await table.clock.advance(14 * 86_400_000);
    return JSON.parse((await order(2)).body).number;
  };
  expect(await laterNumber()).toBe(1);
  const find = 'caller: customer';
  expect(await laterNumber({ find, replace: `${find}, keepMs: 86_400_000` })).toBe(2);
});
