import { consumeOnce } from 'holdfast/sqs';
import type { Transaction } from 'holdfast/transaction';
import { Step, steps } from './messages.ts';
import { keyOf, move, type Order } from './order.ts';
import { callProvider } from './provider.ts';
import { holdfast, shop, TableName } from './shop.ts';

/** Takes each step of an order: calls its provider, and then records the answer exactly once. */
export const handler = holdfast.handler(
  consumeOnce(
    holdfast,
    'steps',
    async (message, hold, key) =>
      message.step === 'expire' ? undefined : callProvider(message, key, hold.signal),
    { schema: Step, transactions: shop, commit: record },
  ),
);

async function record(tx: Transaction, { step, number }: Step, charge: string | undefined) {
  if (step === 'email' || step === 'refund') return;
  const order = await tx.get<Order>(TableName, keyOf(number));
  if (step === 'expire' && order?.state === 'reserved') move(tx, order, 'expired');
  if (step === 'charge' && order?.state === 'paying') {
    move(tx, order, charge ? 'paid' : 'declined', charge);
    if (charge) steps.send(tx, { step: 'email', number });
  } else if (charge) {
    // The customer has canceled during the charge.
    steps.send(tx, { step: 'refund', number, charge });
  }
}
