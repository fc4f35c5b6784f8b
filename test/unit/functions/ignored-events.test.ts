import { beforeEach, expect, test } from 'vitest';
import { onChanges } from '../../../functions/index.ts';
import * as library from '../../mutation/surface.ts';
import { forgetWarnings } from '../../support/stage/forget-warnings.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

const detail = { v: 1, namespace: 'default', name: 'it', revision: 1, change: 'changed' };
const event = { source: 'holdfast', 'detail-type': 'config.changed', detail };
const record = { eventSource: 'aws:sqs', body: JSON.stringify(event) };
const react = () => {};

beforeEach(() => forgetWarnings(library));

test.each<[string, unknown, string]>([
  ['a bare function', react, "onChanges({ 'config.changed': react })"],
  ['inherited methods', Object.create({ 'config.changed': react }), 'a plain object'],
  ['a misspelled type', { 'config.change': react }, "did you mean 'config.changed'?"],
  ['a type in camel case', { 'lock.released': react, memberLeft: react }, "'group.member-left'?"],
  ['an invented type', { 'lock.released': react, 'job.done': react }, "'job.done': the types"],
  ['the name of a document', { limits: react }, "'limits': the types"],
])('onChanges warns once of %s', async (_, reactions, advice) => {
  const warnings = captureWarnings();
  await onChanges(reactions as never)(event);
  await onChanges(reactions as never)(event);
  expect(warnings).toEqual([expect.stringContaining(advice)]);
});

test.each<[string, unknown]>([
  ['a batch from SQS', { Records: [record, record] }],
  ['a batch from SNS', { Records: [{ EventSource: 'aws:sns' }] }],
  ["a batch from the table's stream", { Records: [{ eventSource: 'aws:dynamodb' }] }],
  ['a list of events', [event]],
  ['a single record', record],
  ['an unparsed body', record.body],
])('a subscriber warns once of %s, and reacts to the advised call', async (_, given) => {
  const warnings = captureWarnings();
  const names: string[] = [];
  const handler = onChanges({ 'config.changed': ({ name }) => names.push(name) });
  await handler(given as never);
  await handler(given as never);
  expect(warnings).toEqual([expect.stringContaining('JSON.parse(record.body)')]);
  await handler(JSON.parse(record.body));
  expect(names).toEqual(['it']);
});

test('a subscriber is quiet about pings, other events, and helpers beside its reactions', async () => {
  const warnings = captureWarnings();
  const helpers = { onConfigChanged: react, leader: react, log: react, count: 1 };
  const handlers = [{}, { 'lock.released': undefined }, { ...helpers, 'config.changed': react }];
  const pings = [{}, 'ping', [], { warmer: true }, { source: 'aws.events' }, { Records: [] }];
  const others = [
    { ...event, 'detail-type': 'new.type' },
    { ...event, detail: { v: 2 } },
  ];
  for (const reactions of handlers) {
    for (const each of [...pings, ...others]) await onChanges(reactions as never)(each as never);
  }
  expect(warnings).toEqual([]);
});
