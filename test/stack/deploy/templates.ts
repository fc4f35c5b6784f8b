import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { REGION } from './project.ts';

/** moto recognizes the service by the signature of a request. */
const authorization =
  `AWS4-HMAC-SHA256 Credential=a/20260101/${REGION}/cloudformation/aws4_request, ` +
  'SignedHeaders=host, Signature=0';

/** Creates two stacks from `templates/complete.json` in one account and region. */
export async function deployTemplateTwice(moto: string): Promise<void> {
  // In place of `aws cloudformation package`. These functions never run.
  const template = readFileSync('templates/complete.json', 'utf8');
  const TemplateBody = template.replaceAll(/"\.\.\/dist\/handlers\/\w+"/g, '{ "ZipFile": "0" }');
  const create = async (StackName: string, busName?: string) => {
    const body = new URLSearchParams({ Action: 'CreateStack', StackName, TemplateBody });
    if (busName !== undefined) {
      body.set('Parameters.member.1.ParameterKey', 'BusName');
      body.set('Parameters.member.1.ParameterValue', busName);
    }
    return (await fetch(moto, { method: 'POST', headers: { authorization }, body })).text();
  };
  assert.match(await create('production'), /<StackId>/);
  assert.match(await create('staging', 'staging'), /<StackId>/);
  // Negative control: moto does notice a name that is taken.
  assert.match(await create('third', 'staging'), /already exists/);
}
