import { once } from '../../../lib/api/once.ts';
import { section } from '../passage.ts';
import { type Cancel, PaymentService } from './payment-service.ts';
import { procedure } from './procedure.ts';
import { listKeys } from './unfinished-keys.ts';

const KEY = 'payment/7';

const STEPS = section(
  'docs/reference/idempotency.md#Cancel a payment in doubt',
  `
Cancel a payment whose key has died or failed if you can't [run its work again](../idempotency.md#settle-the-payments-that-are-in-doubt),
or no longer want it. \`cancel\` is the function below, which you copy. It first stores an *answer* as the key's result, so every
retry gets that answer, and skips the work. It then waits until the provider's search lists every charge, and refunds what it finds.

> [!WARNING]
> The answer must differ from every result of your callback, and the script needs your service's table, namespace, and \`keepMs\`.
> Otherwise, \`cancel\` can refund an order that counts as paid. After [a restore](../restore.md#check-the-idempotency-keys), a completed
> payment can show as \`died\` or \`failed\`, so check your own data before you cancel it.

1. Copy the program below into a script, with your service's \`keepMs\`.
2. Write \`undo\`, which must be safe to repeat.
3. Ask your provider how long its search can take to list a charge, and make the script wait at least that long.
4. Set \`HOLDFAST_TABLE\` and \`HOLDFAST_NAMESPACE\` to your service's values.
5. Choose the answer: a string or a plain object that your callback never returns, such as \`'cancelled'\` or \`{ statusCode: 410 }\`.
   If a webhook needs status 200, use \`{ statusCode: 200, body: 'cancelled' }\`.
6. Call \`await cancel('payment/7', answer)\`, and let the script run until the call returns.

\`cancel\` returns \`'cancelled'\` after the refund. It returns \`'too late'\`, and refunds nothing, if a retry has succeeded first, or if
a call with another answer came first.

[program 3803392a]

Don't use this function for a payment whose own key contains \`/cancel/"\` or \`/cancel/{\`. It would take the text before that for the key.

### Finish an interrupted cancellation

If [\`cancel\`](#cancel-a-payment-in-doubt) throws, or its script is stopped, retries may already get the answer although nothing has been
refunded. Use the same script again, with \`HOLDFAST_TABLE\` and \`HOLDFAST_NAMESPACE\` set to your service's values:

1. Wait for a minute, so that the lock of a stopped script has expired.
2. Run \`npx holdfast ls once --unfinished\`. It lists an interrupted call as \`<key>/cancel/<answer>\`.
3. Call \`cancel\` with each such key, including its quotes, as in \`cancel('payment/7/cancel/"cancelled"', 'cancelled')\`. The call uses
   the answer in the key, waits again, and can repeat \`undo\`.
4. Repeat these steps until the list has no such key.
`,
);

procedure(
  'an interrupted cancellation is finished by its listed key, with any answer',
  {
    passages: [STEPS],
    faults: {},
    controls: [
      {
        edits: [
          { find: String.raw`listedKey.split(/\/cancel\/(?=["{])/)`, replace: '[listedKey]' },
        ],
        violation: 'the refund is lost',
      },
      { variation: 'lists at once', violation: 'the refund is lost' },
      { variation: 'takes the steps only once', violation: 'the refund is lost' },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const service = new PaymentService(world);
    const program = text.block<{ cancel: Cancel }>('function cancel');
    // The first two scripts are stopped while they wait for the provider's search.
    let scripts = 0;
    const runScript = async (key: string) => {
      const process = world.process('script');
      const { cancel } = await program(...service.scopeOfCancel(process));
      const call = cancel(key, world.random.pick(['cancelled', { statusCode: 410 }]));
      scripts += 1;
      await (scripts <= 2 ? world.sleep(30_000) : call);
      process.kill();
    };
    await service.pay('7', 'lost');
    await runScript(KEY);
    const stop = traffic(60_000, () => service.pay('7'));

    let keys: string[];
    do {
      if (!varies('lists at once')) await world.sleep(60_000);
      keys = await listKeys({ world, text, person });
      await person.hesitate();
      for (const key of keys) await runScript(key);
    } while (keys.length > 0 && scripts < 5 && !varies('takes the steps only once'));
    await stop();
    world.check(service.countKept(KEY) === 0, 'the refund is lost');
    world.check(keys.length === 0, 'a key stays listed');
  },
);

procedure(
  'a cancellation spares a payment that a retry has completed',
  {
    passages: [STEPS],
    faults: {},
    controls: [
      { variation: 'answers as a success does', violation: 'a completed payment is refunded' },
      { variation: 'uses another namespace', violation: 'a completed payment is refunded' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const service = new PaymentService(world);
    const webhook = world.process('webhook');
    const { provider } = service.payments.standIns(webhook);
    const deliver = () =>
      once(webhook.holdfast, KEY, async ({ signal }) => {
        await provider.charge(KEY, 1_200, signal);
        return { statusCode: 200 };
      });
    service.payments.luck = () => 'lost';
    await deliver().catch(String);
    const [key = ''] = await listKeys({ world, text, person });
    service.payments.luck = () => 'fine';
    await deliver();

    const namespace = varies('uses another namespace') ? 'staging' : undefined;
    const { holdfast } = world.table.process('script', { namespace });
    const program = text.block<{ cancel: Cancel }>('function cancel');
    const { cancel } = await program(...service.scopeOfCancel({ ...webhook, holdfast }));
    const body = varies('answers as a success does') ? undefined : 'cancelled';
    await person.follow([
      async () => {
        const result = await cancel(key, { statusCode: 200, body });
        world.check(result === 'too late', 'the script reports a refund');
      },
    ]);
    world.check(service.countKept(KEY) === 1, 'a completed payment is refunded');
  },
);
