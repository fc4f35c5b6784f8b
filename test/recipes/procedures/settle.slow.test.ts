import { once, onceControl } from '../../../lib/api/once.ts';
import { SETTLE_ADVICE } from '../../../tools/admin/format/once.ts';
import { message, section } from '../passage.ts';
import { PaymentService } from './payment-service.ts';
import { procedure } from './procedure.ts';
import { listKeys } from './unfinished-keys.ts';

const STEPS = section(
  'docs/payments.md#Settle the payments that are in doubt',
  `
**A run that has died or failed may have done some or all of its work.** Its key shows as \`died\` or \`failed\` until a run
succeeds, or [its record expires](reference/idempotency.md#the-record).

No alarm of Holdfast watches these keys, so follow these steps after crashes, shutdowns, and timeouts. If you have restored the table, first [check its keys](restore.md#check-the-idempotency-keys),
because completed work can be listed too.

1. List the keys that have died or failed.

   \`\`\`sh
   npx holdfast ls once --unfinished
   \`\`\`

2. For each key, check whether its work can safely run again. It can in these two cases, even while retries still arrive:
   - The callback is safe to repeat. A charge is safe to repeat only while its provider remembers the idempotency key, which
     may be just a day.
   - The callback [looks for earlier work](idempotency.md#continue-after-a-crash). If it passes no idempotency key, first wait until the
     provider's search lists every charge.
3. **If the work is still wanted and can safely run again, run it again**: redrive the message, or call your function, such as
   \`pay()\`, from a script. The run finishes the remaining steps, or charges the card if nobody has.
4. Otherwise, or if you no longer have the request, [cancel the key](#cancel-a-payment-in-doubt).
   Every retry then skips the work, and you can refund its charge.

Don't [forget](idempotency.md#look-at-a-key-or-forget-it) a key to settle it. Its next retry would not look for an earlier charge.

A success clears the record, so the list doesn't show a card that was charged twice. The reference has [the other
limits](reference/idempotency.md#limits-of-the-record).
`,
);
const FORGETTING = section(
  'docs/idempotency.md#Look at a key, or forget it',
  `
[program 46e8dab8]

The status has a \`state\`: \`running\`, \`died\`, \`succeeded\`, \`failed\`, or \`forgotten\`. \`died\` means that a run stored
neither a result nor an error, because its process crashed, it exceeded \`stuckAfterMs\`, or a shutdown or Lambda's deadline interrupted it.
With \`status({ content: true })\`, the status also contains the result or the error message.
The status of [a canceled key](payments.md#cancel-a-payment-in-doubt) also has \`cancellation\`. For such a key,
\`succeeded\` means that the work was undone.

\`forget()\` erases a key's record, so that the next call runs its callback again. Use it for work that you want to repeat, such as
fetching [a shared result](#share-a-result) that is out of date:

[program b6a7fcdd]

**Don't forget a payment's key while a retry can still arrive.** The retry wouldn't know of the first run, and could charge the card
again. If the payment has died or failed, [settle it](payments.md#settle-the-payments-that-are-in-doubt) instead.

\`forget()\` doesn't stop a callback that is already running. [The command
line](reference/commands.md#idempotency-keys-rate-limits-and-names) can show and forget a key, too.
`,
);
const ADVICE = message(
  'the advice of the command line and the console for a failed key',
  `
To settle a key that has died or failed, run its work again, if that work is still wanted and its callback is safe to repeat or looks for earlier work. Otherwise cancel it with the program under "Cancel a payment in doubt" in docs/payments.md. Every retry then skips the work. A charge is safe to repeat only while its provider remembers the idempotency key, which may be just a day.
`,
);

/** What an operator knows about the work of a key. */
interface Work {
  readonly isWanted: boolean;
  readonly kind: 'safe to repeat' | 'looks for earlier work' | 'charges with an expired key';
  run(): Promise<unknown>;
}

procedure(
  'settling failed keys does the wanted work, and charges no card twice',
  {
    passages: [STEPS, ADVICE],
    faults: {},
    controls: [
      { variation: 'cancels what is safe to repeat', violation: 'wanted work is skipped' },
      { variation: 'trusts an expired idempotency key', violation: 'two charges' },
      { variation: 'forgets instead of cancelling', violation: 'two charges' },
    ],
  },
  async ({ world, text, person, varies }) => {
    const service = new PaymentService(world);
    const { payments } = service;
    const process = world.process('service');
    const { provider } = payments.standIns(process);
    const done = new Set<string>();
    let isBroken = true;
    const repeatable = (key: string, isWanted: boolean): Work => ({
      isWanted,
      kind: 'safe to repeat',
      run: () =>
        once(process.holdfast, key, () => {
          if (isBroken) throw new Error('connection reset');
          done.add(key);
        }),
    });
    const works: Readonly<Record<string, Work>> = {
      'migration/42': repeatable('migration/42', true),
      'ship/7': repeatable('ship/7', false),
      'payment/7': {
        isWanted: true,
        kind: 'looks for earlier work',
        run: () => service.pay('7', isBroken ? 'lost' : 'fine'),
      },
      'charge/8': {
        isWanted: true,
        kind: 'charges with an expired key',
        run: () => {
          payments.luck = (step) => (isBroken && step === 'charge' ? 'lost' : 'fine');
          const key = 'charge/8';
          return once(process.holdfast, key, ({ signal }) => provider.charge(key, 1_200, signal));
        },
      },
    };
    for (const work of Object.values(works)) await work.run().catch(String);
    isBroken = false;
    payments.luck = () => 'fine';
    await world.sleep(PaymentService.KEYS_MS);

    text.read(ADVICE, SETTLE_ADVICE);
    const mayRunAgain = {
      'safe to repeat': !varies('cancels what is safe to repeat'),
      'looks for earlier work': true,
      'charges with an expired key': varies('trusts an expired idempotency key'),
    };
    const settle = (key: string) => {
      const work = works[key];
      if (work?.isWanted && mayRunAgain[work.kind]) return work.run();
      if (!varies('forgets instead of cancelling')) return service.cancel(key);
      return onceControl(world.observer(), key).forget({ unfinished: true });
    };
    const list = () => listKeys({ world, text, person });
    const keys = await list();
    await person.follow([() => Promise.all(keys.map(settle))]);
    world.check(keys.length === 4 && (await list()).length === 0, 'the list is wrong');

    // A late retry of each request arrives.
    for (const work of Object.values(works)) await work.run();
    world.check(
      done.has('migration/42') && payments.paid.has('payment/7'),
      'wanted work is skipped',
    );
    world.check(!done.has('ship/7') && service.countKept('charge/8') === 0, 'cancelled work stays');
    world.check(
      keys.every((key) => payments.chargesOf(key).length <= 1),
      'two charges',
    );
  },
);

procedure(
  'the examples for looking at a key and forgetting one repeat no payment',
  {
    passages: [FORGETTING],
    faults: {},
    controls: [{ edits: [{ find: "'rates'", replace: "'payment/7'" }], violation: 'two charges' }],
  },
  async ({ world, text, person }) => {
    const service = new PaymentService(world);
    const holdfast = world.observer();
    await service.pay('7');
    await once(holdfast, 'rates', () => 'old');
    await world.sleep(PaymentService.KEYS_MS);
    await text.block('.status()')({ holdfast, console: { log: () => {} } });
    await person.follow([() => text.block('.forget()')({ holdfast, onceControl })]);
    await service.pay('7');
    world.check(service.countKept('payment/7') === 1, 'two charges');
    world.check((await once(holdfast, 'rates', () => 'new')) === 'new', 'the old rates stay');
  },
);
