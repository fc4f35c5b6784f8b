import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { REGION } from './project.ts';

/** moto recognizes the service by the signature of a request. */
const authorization =
  `AWS4-HMAC-SHA256 Credential=a/20260101/${REGION}/cloudformation/aws4_request, ` +
  'SignedHeaders=host, Signature=0';

/** Deploys `templates/complete.json` in one account and region: twice, and with a restored table. */
export async function deployTemplates(moto: string): Promise<void> {
  // In place of `aws cloudformation package`. These functions never run.
  const template = readFileSync('templates/complete.json', 'utf8');
  const TemplateBody = template.replaceAll(/"\.\.\/dist\/handlers\/\w+"/g, '{ "ZipFile": "0" }');
  const send = async (body: URLSearchParams) =>
    (await fetch(moto, { method: 'POST', headers: { authorization }, body })).text();
  const create = (StackName: string, parameters: Readonly<Record<string, string>> = {}) => {
    const body = new URLSearchParams({ Action: 'CreateStack', StackName, TemplateBody });
    for (const [index, [name, value]] of Object.entries(parameters).entries()) {
      body.set(`Parameters.member.${index + 1}.ParameterKey`, name);
      body.set(`Parameters.member.${index + 1}.ParameterValue`, value);
    }
    return send(body);
  };
  assert.match(await create('production'), /<StackId>/);
  assert.match(await create('staging', { BusName: 'staging' }), /<StackId>/);
  // Negative control: moto does notice a name that is taken.
  assert.match(await create('third', { BusName: 'staging' }), /already exists/);

  const credentials = { accessKeyId: 'a', secretAccessKey: 'a' };
  const dynamo = new DynamoDB({ endpoint: moto, region: REGION, credentials });
  const RestoredStreamArn = await createTable(dynamo, 'coordination-2');
  const { TableNames } = await dynamo.listTables();
  assert.match(await create('restored', { BusName: 'restored', RestoredStreamArn }), /<StackId>/);
  assert.deepEqual((await dynamo.listTables()).TableNames, TableNames);
  const stack = await send(
    new URLSearchParams({ Action: 'DescribeStacks', StackName: 'restored' }),
  );
  assert.match(stack, /<OutputValue>coordination-2</);
}

/** Stands in for a restore. Returns the ARN of the table's stream. */
async function createTable(dynamo: DynamoDB, TableName: string): Promise<string> {
  const { TableDescription } = await dynamo.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  });
  return TableDescription?.LatestStreamArn ?? assert.fail('the table has no stream');
}
