import { claims, semaphore } from '../../../lib/api/recipes.ts';
import { type Hold, type Holdfast, isHoldfastError } from '../../../lib/index.ts';
import { slots } from '../../../lib/naming/index.ts';
import type { HeldResource } from '../../../tools/admin/scan/overview.ts';
import { introduction, message, row, section } from '../passage.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

const TAKING_BACK = introduction(
  'docs/operations.md#Take a lock back',
  `
1. Find the holder's id. This command shows who has the lock, and who waits:

   \`\`\`sh
   npx holdfast show lock deploy
   \`\`\`

2. Tell that holder to stop:

   \`\`\`sh
   npx holdfast end lock deploy <id>
   \`\`\`

**Always pass the holder's id.** Without it, \`end\` revokes every current hold, such as all permits of a semaphore, and a late or
retried command can revoke the next holder's. With the id, the command spares a holder in another process. However, the next caller in the same process can
inherit the id during [that process's turn](reference/holds.md#turns), and then loses the lock.

The id begins with a label that identifies the holder's process. For a Lambda function, use the label to [find its
logs](reference/lambda.md#from-a-holder-to-its-logs).

In code, call the lock's \`explain()\` to list the \`holders\`, and \`end(id)\` to end a [hold](concepts.md).

> [!WARNING]
> After you run \`end\`, the holder's \`AbortSignal\` aborts within about a third of the lease duration: 5 seconds for the default
> 15-second lease. The next waiting process then acquires the lock without waiting for the old holder's work to stop, so
> the old and the new holder can run at the same time. Only [a fence or a guard](locks.md#stop-a-stale-holder), which makes a
> write conditional, stops the old holder's writes.

If the holder is dead or can't reach the table, the next process waits until the lease expires. \`end\` prints the expiration
time.

**If a hold isn't renewed, \`end\` frees it immediately, and doesn't notify its holder.** That applies to a hold that was [exported to
another process](reference/handoff.md) and not yet adopted, or acquired in Lambda without \`holdfast.handler\`. Its holder can believe
that it has the lock until the lease expires.

Never free a lock by deleting its item from the table. The holder would believe that it still had the lock, for up to 10
minutes, or for the rest of its lease if the hold isn't renewed.
`,
);
const HANDING_OVER = section(
  'docs/reference/holds.md#Hand over a leadership',
  `
A *candidate* is a process that is waiting to be elected. A leader can choose its successor by the candidate's
[label](../options.md), which a process sets with \`new Holdfast({ label: 'green' })\`. In the leader:

1. Stop your work, and wait until it has ended. The next leader doesn't wait for your callback to end.
2. Call \`await leadership.transferTo('green')\`, or \`resign()\` if any candidate may follow.
3. To remain a candidate, call \`lead\` again when the current call has ended. After a transfer or a resignation, \`lead\` doesn't
   campaign again, but returns or throws as your callback does. With \`onError\`, it [campaigns again if your callback fails](#errors-of-leaders-and-slots).

If no candidate [in the queue](#the-queue-and-its-tickets) has that label, the result's \`outcome\` is \`not-a-candidate\`, and the
leader doesn't change. In that case, resume your work, or call \`resign()\`.
`,
);
const SLOTS_FULL = row(
  'docs/errors.md',
  '`slots-full`',
  `
| \`slots-full\` | all slots are taken; the error says by whom | raise \`size\`, or call \`keep\` to wait for a free slot. For \`ids\`, [replace the generator](reference/naming.md#replace-an-id-generator) |
`,
);
const COUNT_MISMATCH = message(
  'the error count-mismatch for shards',
  `
semaphore 'partner': declared with 4 permits in 2 shards, not 2 permits in 2 shards. Declare the same in every process, or stop them all and use another name: resize() works only without shards. For a limit that varies, use claims() from 'holdfast/recipes'
`,
);
const RULES_OF_CLAIMS = section(
  'docs/claims.md#See it work',
  `
To try this without an AWS account, [install Holdfast](install.md), and save this as \`claims.mjs\`:

[program 590319b3]

\`node claims.mjs\` prints:

\`\`\`text
job-1 is admitted
job-2 is admitted
job-2 was admitted before
job-3 must wait for 2 jobs
job-1 goes on
job-1 must stop
job-3 is admitted
\`\`\`

On AWS, \`admitJob\`, \`continueJob\`, and \`endJob\` can each be a separate [Lambda function](lambda.md).

**Check \`result.acquired\`.** The result of \`tryAcquire\` is an object, and always truthy, so
\`if (await jobs.tryAcquire(…))\` would admit every job.

1. **If the owner already has a claim, \`tryAcquire\` succeeds and extends that claim.** If a job crashes, each redelivery
   of its message could therefore extend its claim. To prevent this, \`admitJob\` first calls \`explain()\` to check whether
   the job already has a claim. Two concurrent calls can both pass that check, so \`admitJob\` also checks \`isNew\`, which
   is true only for the call that created the claim.
2. **Extend a claim before its lease expires.** Holdfast doesn't renew claims automatically, and you can't shorten a
   lease. Start with a short lease, because a crashed job counts toward the limit until its lease expires.
3. **Release the claim even if the job fails.** Holdfast doesn't release claims when you call \`close()\` or when a
   handler returns.
4. **You can change \`limit\` at any time.** The limit isn't stored in the table: each \`tryAcquire\` enforces the \`limit\`
   that you passed to \`claims()\`. If you lower the limit, current owners keep their claims. The maximum \`limit\` is 400. If
   \`limit\` is omitted or \`undefined\`, the limit is 1, not unlimited. For a tenant with an unlimited plan, skip the claim.

> [!WARNING]
> A claim limits concurrency, but doesn't prevent a job from running twice. After the claim is released or expires,
> \`admitJob\` admits the same id again, and \`continueJob\` and \`endJob\` can't tell the two runs apart. To detect repeated
> runs, [keep a record of the job](#admit-a-job-together-with-its-record).
`,
);
const EXPIRED_CLAIMS = section(
  'docs/reference/claims.md#Throughput',
  `
All claims with the same name are stored in one item. DynamoDB bills each write for the whole item, even if the write is
rejected. If the owners are UUIDs, every nine claims in the item add about one write unit to each write.

**Expired claims cost extra write units until they are removed** from the item, although \`explain()\` doesn't list
them. To remove them yourself, call \`release\` with an owner id that you don't use, as in
\`release({ owner: 'nobody' })\`.

The following figures come from a model of DynamoDB (\`npm run bench -- claims extensions jobs\`), and are rounded down.
Extending claims uses part of the item's write throughput. To leave at least half of the throughput for other calls,
extend each claim no more often than the last column shows.

| owners of a name | maximum writes a second | extend each claim at most every |
|---|---|---|
| 50 | 160 | 2 seconds |
| 200 | 40 | 10 seconds |
| 400 | 20 | 40 seconds |

- **Transactions that change claims with the same name commit one after another**, because they all write the same item.
  That item can become a [hot key](../under-load.md#a-popular-item). If you use the guide's \`startJob\` and \`finishJob\`,
  plan for 5 jobs per second for each name.
`,
);

procedure(
  'taking a lock back spares a holder in another process',
  {
    passages: [TAKING_BACK],
    faults: {},
    controls: [{ edits: [{ find: ' <id>', replace: '' }], violation: 'two deployments run' }],
  },
  async ({ world, text, person }) => {
    const lockOf = (label: string) => world.process(label).holdfast.lock('deploy');
    await lockOf('stuck').acquire();
    let [running, finished] = [0, 0];
    // A step of a deployment can't be interrupted.
    const deploy = async () => {
      running += 1;
      world.check(running === 1, 'two deployments run');
      await world.sleep(60_000);
      running -= 1;
      finished += 1;
    };
    const waiting = Promise.allSettled(['a', 'b'].map((label) => lockOf(label).using(deploy)));

    const { data } = await person.type(text.command('show lock'));
    const id = (data as HeldResource).holders[0]?.id;
    const command = text.command('end lock');
    await person.follow([() => person.type(command.replace('<id>', `'${id}'`))]);
    await Promise.race([waiting, world.sleep(180_000)]);
    world.check(finished === 2, 'the lock stays');
  },
);

procedure(
  'handing over a leadership leaves one leader at work',
  {
    passages: [HANDING_OVER],
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: 'transfers while it works', violation: 'two leaders work' }],
  },
  async ({ world, person, varies }) => {
    let working = 0;
    let isOver = false;
    let leader: { label: string; transferTo(label: string): Promise<unknown> } | undefined;
    const lead = async (label: string) => {
      const election = world.process(label).holdfast.election('indexer');
      // After a transfer, `lead` doesn't campaign again.
      while (!isOver) {
        await election.lead(label, async (leadership) => {
          let mayWork = true;
          let transfer: Promise<unknown> = Promise.resolve();
          const work = (async () => {
            while (mayWork && !isOver && !leadership.signal.aborted) {
              working += 1;
              world.check(working === 1, 'two leaders work');
              await world.sleep(8_000);
              working -= 1;
            }
          })();
          const transferTo = (next: string) => {
            mayWork = false;
            const stopped = varies('transfers while it works') ? Promise.resolve() : work;
            transfer = stopped.then(() => leadership.transferTo(next));
            return transfer;
          };
          leader = { label, transferTo };
          await work;
          await transfer;
        });
      }
    };
    const blue = lead('blue');
    await world.sleep(1_000);
    const green = lead('green');
    const handTo = async (label: string) => {
      await world.sleep(10_000);
      if (leader?.label !== label) await leader?.transferTo(label);
      await world.sleep(10_000);
      world.check(leader?.label === label, 'another process leads');
    };
    await person.follow([{ run: () => handTo('green'), undo: () => handTo('blue') }]);
    isOver = true;
    await Promise.all([blue, green]);
  },
);

procedure(
  'raising the size of slots gives no number two holders',
  {
    passages: [SLOTS_FULL],
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: 'uses a new name', violation: 'two holders' }],
  },
  async ({ world, person, traffic, varies }) => {
    const old = { name: 'workers', size: 2 };
    const servers = new Servers(world, old);
    const used = new Set<number>();
    const work = async ({ number }: { number: number }) => {
      world.check(!used.has(number), 'two holders');
      used.add(number);
      await world.sleep(8_000);
      used.delete(number);
    };
    const stop = traffic(3_000, () =>
      servers
        .serve((holdfast, { name, size }) => slots(holdfast, name, { size }).using(work))
        .catch((error: unknown) => {
          if (!isHoldfastError(error, 'slots-full')) throw error;
        }),
    );
    const name = varies('uses a new name') ? 'more-workers' : 'workers';
    const run = () => servers.deploy({ name, size: 4 });
    await person.follow([{ run, undo: () => servers.deploy(old) }]);
    await stop();
  },
);

procedure(
  'the advice of count-mismatch for shards keeps the limit',
  {
    passages: [COUNT_MISMATCH],
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: 'leaves the old processes running', violation: 'over the limit' }],
  },
  async ({ text, world, person, traffic, varies }) => {
    const [old, renamed] = [
      { name: 'partner', permits: 4 },
      { name: 'partner-2', permits: 2 },
    ];
    const open = (holdfast: Holdfast, { name, permits }: typeof old) =>
      semaphore(holdfast, name, { permits, shards: 2 });
    const servers = new Servers(world, old);
    let calls = 0;
    const call = async (hold: Pick<Hold, 'release'>) => {
      calls += 1;
      world.check(calls <= old.permits, 'over the limit');
      await world.sleep(12_000);
      calls -= 1;
      await hold.release();
    };
    const stop = traffic(2_000, () =>
      servers.serve(async (holdfast, version) => {
        const result = await open(holdfast, version).tryAcquire();
        if (result.acquired) await call(result.hold);
      }),
    );
    await world.sleep(10_000);
    const advice = await open(world.observer(), { ...old, permits: 2 })
      .tryAcquire()
      .then(String, (error: Error) => error.message);
    text.read(COUNT_MISMATCH, advice);
    const deploy = async (version: typeof old) => {
      if (!varies('leaves the old processes running')) await servers.stop();
      await servers.deploy(version);
    };
    await person.follow([{ run: () => deploy(renamed), undo: () => deploy(old) }]);
    await stop();
  },
);

procedure(
  "changing a claim's limit and removing expired claims ends no running job",
  {
    passages: [RULES_OF_CLAIMS, EXPIRED_CLAIMS],
    faults: { duplicated: 0.2, 'answer-lost': 0.05 },
    slowMs: 10_000,
    controls: [{ variation: "releases an expired claim's owner", violation: 'over the limit' }],
  },
  async ({ world, person, traffic, varies }) => {
    const servers = new Servers(world, 2);
    const leaseMs = 20_000;
    // Each job crashes, and comes again under its id.
    const untilMs = new Map<string, number>();
    const stop = traffic(2_000, (index) =>
      servers.serve(async (holdfast, limit) => {
        const [owner, sentMs] = [`job-${index % 5}`, world.nowMs];
        const result = await claims(holdfast, 'jobs', { limit }).tryAcquire({ owner, leaseMs });
        if (result.acquired) untilMs.set(owner, sentMs + leaseMs);
        const running = [...untilMs.values()].filter((ms) => ms > world.nowMs);
        world.check(running.length <= 2, 'over the limit');
      }),
    );
    const jobs = claims(world.observer(), 'jobs');
    const owner = varies("releases an expired claim's owner") ? 'job-0' : 'nobody';
    await world.sleep(leaseMs);
    await person.follow([
      () => jobs.release({ owner }),
      { run: () => servers.deploy(1), undo: () => servers.deploy(2) },
    ]);
    await stop();
  },
);
