import type { Context, SQSEvent } from 'aws-lambda';
import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { type BusEvent, onChanges } from 'holdfast/functions';
import { group } from 'holdfast/group';
import { names } from 'holdfast/naming';
import { consumeOnce } from 'holdfast/sqs';

/** moto is slow, and serves one request at a time. */
const requestTimeoutMs = 5_000;

export async function reader() {
  await using holdfast = new Holdfast({ requestTimeoutMs });
  const { members } = await group(holdfast, 'servers').view();
  const name = await names(holdfast, 'users').resolve('ada');
  const { value } = await config(holdfast, 'limits').get();
  return { members: members.length, owner: name?.owner, value };
}

export async function subscriber(event: BusEvent): Promise<void> {
  console.log(event['detail-type'], (event.detail as { name: string }).name);
}

export async function follower(event: BusEvent): Promise<void> {
  await using holdfast = new Holdfast({ requestTimeoutMs });
  await onChanges({
    async 'config.changed'({ name, origin }) {
      console.log(`${origin}: ${name} is ${(await config(holdfast, name).get()).value}`);
    },
    'group.member-left': ({ member, cause }) => console.log(`${member} has ${cause}`),
  })(event);
}

export async function mailer(event: SQSEvent, context: Context) {
  await using holdfast = new Holdfast({ requestTimeoutMs });
  const mail = consumeOnce(holdfast, 'mail', (message) => console.log(`mailed ${message}`));
  return await holdfast.handler(mail)(event, context);
}
