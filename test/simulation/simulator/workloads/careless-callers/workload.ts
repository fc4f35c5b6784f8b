/**
 * In `untidy`, callers mix leases, abort at any step, idle for minutes, share a session with a
 * group, conflict with their own transactions, and don't release what they have lost. Operators end
 * holds, delete rows, and watch with read-only credentials.
 *
 * `hand-over` and `long-holds` apply the same checkers to quick turns, and to holds of up to 30
 * minutes.
 */
import type { Engine } from '../../../../../lib/core/table/engine.ts';
import { type Clock, sleep } from '../../../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../../../lib/index.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import { readOnly } from '../../../../support/tables/read-only.ts';
import type { SimulatedClient } from '../../client.ts';
import { createHoldfast, group } from '../../releases.ts';
import type { RowChange } from '../../table.ts';
import type { CheckResult, Workload } from '../../workload.ts';
import type { World } from '../../world.ts';
import { Endings, NAMESPACE } from '../session.ts';
import { Caller, type Records } from './caller.ts';
import { Probe, REQUEST_TIMEOUT_MS } from './probe.ts';
import { ResourceRecord } from './record.ts';
import type { Kind, Style } from './styles.ts';

export class UntidyWorkload implements Workload {
  readonly clientNames: readonly string[];
  readonly #style: Style;
  readonly #longestLeaseMs: number;
  readonly #records: Records;
  readonly #probes: Probe[] = [];
  readonly #endings = new Endings();
  readonly #traffic = { ends: 0, deletions: 0, reports: 0, doomed: 0 };

  constructor(random: SeededRandom, drawStyle: (random: SeededRandom) => Style) {
    this.#style = drawStyle(random);
    this.clientNames = Array.from({ length: this.#style.clients }, (_, at) => `client-${at + 1}`);
    this.#longestLeaseMs = Math.max(...this.#style.leasesMs);
    const record = (key: string) => new ResourceRecord(`${NAMESPACE}#${key}`, this.#longestLeaseMs);
    this.#records = {
      lock: record('lock#it'),
      other: record('lock#other'),
      election: record('election#it'),
    };
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const { random } = client;
    const style = this.#style;
    const probe = new Probe(client, world, this.#longestLeaseMs);
    this.#probes.push(probe);
    const holdfast = open(client, probe.label, probe.engine);
    const reader = open(client, probe.label, readOnly(client.engine));
    const caller = new Caller(probe, holdfast, style, this.#records);
    const expect = (error: unknown) => this.#endings.expect(error);
    const repeat = async (idleMs: () => number, act: () => Promise<void> | void) => {
      while (world.phase !== 'ending') {
        await sleep(client.clock, idleMs());
        if (world.phase === 'faulty') await act()?.catch(expect);
      }
    };
    const upTo = (longestMs: number) => () => random.between(0, longestMs);
    // Holds share the session of a membership, which then outlives them.
    if (random.chance(style.memberships)) {
      await group(holdfast, probe.label)
        .join({ leaseMs: random.pick(style.leasesMs) })
        .catch(expect);
    }
    await Promise.all([
      ...Array.from({ length: style.threads }, () =>
        repeat(
          () => style.idleMs(random),
          () => caller.call(),
        ),
      ),
      repeat(upTo(style.operatorIdleMsMax), () =>
        this.#operate(probe, holdfast, random.pick(style.kinds)),
      ),
      repeat(upTo(2 * style.operatorIdleMsMax), () => this.#startDoomed(probe)),
      style.kinds.includes('election') &&
        repeat(upTo(20_000), () => this.#askForLeader(probe, reader)),
    ]);
    await holdfast.close();
  }

  onChange(change: RowChange): void {
    const { clock } = (this.#probes[0] as Probe).world;
    for (const { history } of Object.values(this.#records)) history.onChange(change, clock);
  }

  check(): readonly CheckResult[] {
    return Object.values(this.#records).flatMap((record) => record.check(this.#probes));
  }

  traffic(): Readonly<Record<string, number>> {
    const tenures = Object.values(this.#records).flatMap((record) => record.tenures);
    const losses = tenures.filter(({ isLost }) => isLost).length;
    return { ...this.#traffic, ...this.#endings.counts, grants: tenures.length, losses };
  }

  async #operate(probe: Probe, holdfast: Holdfast, kind: Kind): Promise<void> {
    const { client, nowMs } = probe;
    const record = this.#records[kind];
    const { holders } = await holdfast[kind]('it').explain();
    record.reported(
      probe,
      'explain',
      nowMs,
      holders.map(({ token }) => token),
    );
    const [holder] = holders;
    if (holder === undefined) return;
    if (client.random.chance(this.#style.deletions)) {
      this.#traffic.deletions += 1;
      const key = { pk: { S: record.history.pk }, sk: { S: `hold#${kind}` } };
      void client.engine.write({ kind: 'delete', table: 'memory', key });
    } else {
      this.#traffic.ends += 1;
      const end = (immediate: boolean) => {
        record.ending(probe, holder.id, immediate);
        return holdfast[kind]('it').end(holder.id, { immediate });
      };
      await end(client.random.chance(0.3)).catch((error) => {
        // An operator insists if the holder can't be told.
        if (error?.argument !== 'immediate') throw error;
        return end(true);
      });
    }
  }

  /** Starts a process that dies as it takes the lock or joins the queue. Its clock may be ahead. */
  #startDoomed({ client, world }: Probe): void {
    const { random } = client;
    const entries = this.#records.lock.history.stays.filter(({ toMs }) => toMs === Infinity);
    // Usually lets the last one grow old in the queue.
    if (entries.some(({ id }) => id.includes('.doomed/')) && random.chance(0.8)) return;
    this.#traffic.doomed += 1;
    const clock = world.clock.clientClock({ wallOffsetMs: random.pick([0, 120_000]) });
    let writesLeft = entries.length > 0 ? 2 : 1;
    const write: Engine['write'] = (statement) =>
      new Promise((resolve) => {
        void client.engine.write(statement).then((result) => clock.deliver(() => resolve(result)));
        writesLeft -= 1;
        if (writesLeft === 0) clock.stop();
      });
    clock.startTimer(1_000, () => clock.stop());
    void open(client, `${client.name}.doomed`, { ...client.engine, write }, clock)
      .lock('it')
      .acquire({ leaseMs: random.pick(this.#style.leasesMs) })
      .catch((error) => this.#endings.expect(error));
  }

  async #askForLeader(probe: Probe, reader: Holdfast): Promise<void> {
    const { nowMs } = probe;
    const leader = await reader.election('it').leader();
    this.#traffic.reports += 1;
    this.#records.election.reported(probe, 'leader', nowMs, leader ? [leader.term] : []);
  }
}

function open(
  client: SimulatedClient,
  label: string,
  engine: Engine,
  clock: Clock = client.clock,
): Holdfast {
  return createHoldfast(client, {
    engine,
    clock,
    label,
    random: client.random,
    namespace: NAMESPACE,
    mode: 'service',
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
  });
}
