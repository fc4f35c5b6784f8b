import assert from 'node:assert/strict';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { group } from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { ClientClock } from '../../../lib/testing/client-clock.ts';
import type { DeployedStack } from './deployed-stack.ts';
import { sendMessages } from './outbox-scenario.ts';
import { settlePayments } from './payments-scenario.ts';

/** Makes every function of `app/fleet.ts` do its work, and every type of event arrive. */
export async function runFleet(stack: DeployedStack): Promise<void> {
  const table = stack.nameOf('DynamoDB::GlobalTable', 'Holdfast');
  await stack.function('client').invoke({});
  await untilEvents(stack, 'lock.released door', 'leader.changed boss', 'config.changed limits');
  await loseMember(stack, table);
  await abortRollout(stack, table, 'errors');
  await sweepGarbage(stack, table);
  await readWithoutWriting(stack);
  await settlePayments(stack, table);

  const { denied, allowed } = stack.gateway;
  assert.deepEqual(denied, []);
  for (const part of ['FanOut', 'Sentinel', 'RolloutGuard', 'GarbageSweep']) {
    assert(allowed.has(stack.function(`Holdfast${part}`).role), `${part} bypassed the gateway`);
  }
  // The client's other kinds of rows cause no events.
  const { log } = stack.function('subscriber');
  const names = new Set(log.match(/\S+$/gm));
  assert.deepEqual(
    names,
    new Set(['door', 'boss', 'limits', 'left', 'right', 'visitors', 'servers']),
  );

  // Negative control: the grant ends at its namespace.
  await assert.rejects(stack.function('client').invoke({ namespace: 'other' }), /access-denied/);
  assert.match(denied.splice(0).join(), /other#lock#door/);
}

/** Sends a request, events and an alarm across the two stacks of `app/split.ts`. */
export async function runSplit(stacks: DeployedStack): Promise<void> {
  const table = stacks.nameOf('DynamoDB::GlobalTable', 'Holdfast');
  await stacks.function('client').invoke({});
  await untilEvents(stacks, 'leader.changed boss', 'config.changed limits', 'group.member-left');
  await abortRollout(stacks, table, stacks.nameOf('CloudWatch::Alarm', 'Errors'));
  await sendMessages(stacks, table);
  // The client has also released a lock, and joined groups.
  assert.doesNotMatch(stacks.function('subscriber').log, /lock\.released|member-joined/);
  assert.doesNotMatch(stacks.function('HoldfastFanOut').log, /time of deployment is unknown/);
}

function untilEvents(stack: DeployedStack, ...expected: readonly string[]): Promise<void> {
  return stack.until(() => {
    const { log } = stack.function('subscriber');
    assert.deepEqual(
      expected.filter((line) => !log.includes(line)),
      [],
    );
  });
}

/** No process follows the group, so only the sentinel can find the dead member. */
async function loseMember(stack: DeployedStack, table: string): Promise<void> {
  const clock = new ClientClock(systemClock);
  const clientConfig = stack.gateway.clientConfig();
  const server = new Holdfast({ table, namespace: 'fleet', clientConfig, clock });
  const membership = await group(server, 'servers').join({ leaseMs: 8_000 });
  await untilEvents(stack, 'group.member-joined servers');
  await membership.update({ weight: 2 });
  await untilEvents(stack, 'group.member-changed servers');
  clock.stop();
  await untilEvents(stack, 'group.member-left servers');
}

async function abortRollout(
  stack: DeployedStack,
  TableName: string,
  alarmName: string,
): Promise<void> {
  await stack.announceAlarm(alarmName);
  await stack.until(async () => {
    const Key = { pk: 'fleet#config#limits', sk: 'head' };
    const { Item } = await documentsOf(stack).get({ TableName, Key });
    assert.equal(JSON.parse(Item?.rollout).state, 'aborted');
  });
}

/** Gives each row that has a time to live an expired twin. Exactly the twins must go. */
async function sweepGarbage(stack: DeployedStack, TableName: string): Promise<void> {
  const documents = documentsOf(stack);
  const scan = async () => {
    const { Items = [] } = await documents.scan({ TableName });
    return Items.filter(({ pk }) => pk.startsWith('fleet#'));
  };
  const keysOf = (rows: typeof before) => rows.map(({ pk, sk }) => `${pk} ${sk}`).sort();
  const before = await scan();
  const ttl = Math.floor(Date.now() / 1_000) - 86_400;
  for (const row of before.filter((each) => 'ttl' in each)) {
    await documents.put({ TableName, Item: { ...row, sk: `expired#${row.sk}`, ttl } });
  }
  assert((await scan()).length > before.length + 10);
  await stack.fireSchedules();
  assert.deepEqual(keysOf(await scan()), keysOf(before));
}

/** A view tries to sweep its group if that is due, and must work when the write is denied. */
async function readWithoutWriting(stack: DeployedStack): Promise<void> {
  const reader = stack.function('reader');
  assert.deepEqual(await reader.invoke({}), { members: 0, owner: 'me', value: { n: 1 } });
  const sweep = new RegExp(`^${reader.role} dynamodb:UpdateItem .*fleet#group#servers`);
  for (const denial of stack.gateway.denied.splice(0)) assert.match(denial, sweep);
}

function documentsOf({ gateway }: DeployedStack): DynamoDBDocument {
  return DynamoDBDocument.from(new DynamoDBClient(gateway.clientConfig()));
}
