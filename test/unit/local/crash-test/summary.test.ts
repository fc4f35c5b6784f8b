import { describe, expect, it } from 'vitest';
import { summarize } from '../../../../lib/local/crash-test/summary.ts';

const catalog = { holdfastTable: 'coordination', keyNames: new Map([['data', ['id']]]) };
const TableName = 'data';
const Key = { id: { S: 'a' } };
const lock = { TableName: 'coordination', Key: { pk: { S: 'default#lock#team' } } };
const arnOf = (name: string) => `arn:aws:dynamodb:local:000000000000:table/${name}`;

describe('the summary of a request', () => {
  it.each([
    ['PutItem', { TableName, Item: { secret: { S: 'x' }, ...Key } }, 'data', 'PutItem data id=a'],
    ['GetItem', { TableName: arnOf('data'), Key }, 'data', 'GetItem data id=a (not consistent)'],
    [
      'GetItem',
      { ...lock, TableName: arnOf('coordination') },
      'coordination',
      'Holdfast reads [lock team]',
    ],
    [
      'Query',
      {
        TableName,
        IndexName: 'byDay',
        KeyConditionExpression: '#d = :d',
        ExpressionAttributeNames: { '#d': 'day' },
        ExpressionAttributeValues: { ':d': { N: '7' } },
      },
      'data',
      'Query data/byDay day = 7 (not consistent)',
    ],
    [
      'TransactWriteItems',
      {
        TransactItems: [
          { Delete: { TableName, Key, ConditionExpression: 'n = :n' } },
          { ConditionCheck: lock },
        ],
      },
      'coordination+data',
      'TransactWriteItems Delete data id=a IF n = :n; [lock team]',
    ],
    [
      'BatchGetItem',
      { RequestItems: { data: { Keys: [Key], ConsistentRead: true } } },
      'data',
      'BatchGetItem data id=a',
    ],
    [
      'BatchWriteItem',
      { RequestItems: { data: [{ DeleteRequest: { Key } }, null] } },
      'data',
      'BatchWriteItem Delete data id=a',
    ],
  ])('names %s of %j', (operation, input, tables, text) => {
    const kind = `${tables} ${operation}`;
    expect(summarize(catalog, { operation, input })).toMatchObject({ kind, text });
  });

  it('tells branches apart by their keys and attributes, but not by generated ids', () => {
    const shapeOf = (id: string, more = {}) => {
      const TransactItems = [{ Put: { TableName, Item: { id: { S: id }, ...more } } }];
      return summarize(catalog, { operation: 'TransactWriteItems', input: { TransactItems } })
        .shape;
    };
    expect(shapeOf('order/7')).toBe(shapeOf('order/3f2c9a1e-7b44-4c0d-9e55-0a1b2c3d4e5f'));
    expect(shapeOf('order/7')).not.toBe(shapeOf('waiting/7'));
    expect(shapeOf('order/7')).not.toBe(shapeOf('order/7', { refund: { N: '1' } }));
  });
});
