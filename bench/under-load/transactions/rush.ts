import { stringOf } from '../../../lib/core/table/attribute.ts';
import { type Hold, isHoldfastError } from '../../../lib/index.ts';
import { InvocationError, SeededRandom } from '../../../lib/testing/index.ts';
import { sequence, transactions } from '../../../test/simulation/simulator/releases.ts';
import { sum } from '../../common/statistics.ts';
import { addressOf, countOf, numberOf } from '../by-hand.ts';
import type { Measured } from '../section.ts';
import { type Load, REFUSED, type Sample, Traffic } from '../traffic.ts';
import { DATA, type Host, type LoadWorld, TABLES } from '../world.ts';
import type { Pattern } from './patterns.ts';
import { Declined, HOT, NEXT, PAYERS, SHARDS, type Shop, type Way } from './shop.ts';

const STOCK = 1e9;

export interface Rush extends Load {
  /** @default a Lambda function */
  readonly services?: number;
  /** Of each request. Rates and prices are for records. @default 1 */
  readonly records?: number;
  /** Share of the orders whose function throws. @default 0 */
  readonly declined?: number;
  /** Billed size of the popular item. @default 1 */
  readonly kilobytes?: number;
  /** Of the function. @default 29,000 */
  readonly timeoutMs?: number;
  /** Rate of an overload of three seconds, which has drained when the load begins. */
  readonly afterRate?: number;
}

/** Offers a load to one way of a pattern, and audits the items afterwards. */
export async function runRush(
  world: LoadWorld,
  pattern: Pattern,
  way: Way,
  rush: Rush,
): Promise<Measured> {
  const { services, timeoutMs, afterRate, records = 1, rate = 0 } = rush;
  createItems(world, rush);
  const init = (host: Host) => {
    const shop = shopOf(world, host, rush);
    return (request: number) => {
      const ids = Array.from({ length: records }, (_, record) => `${request * records + record}`);
      return way(shop, ids).catch((error) =>
        error instanceof Declined ? REFUSED : Promise.reject(error),
      );
    };
  };
  const traffic = new Traffic(world, world.deploy(init, { services, timeoutMs }));
  if (afterRate !== undefined) {
    await traffic.offer({ seconds: 3, rate: afterRate });
    await traffic.drain();
  }
  const period = await traffic.offer({ ...rush, rate: rate / records });
  await traffic.drain();
  // A commit that its caller has given up may still be under way.
  await world.clock.advance(100);
  const { answers } = traffic;
  const least = records * answers.filter(({ outcome }) => outcome === 'served').length;
  const most = least + records * answers.filter((each) => isInDoubt(each, records)).length;
  const faults = audit(world, pattern, least, most);
  return {
    ...traffic.measure(period, records),
    commits: world.commits / Math.max(1, least),
    faults,
  };
}

function createItems({ table }: LoadWorld, { kilobytes = 1 }: Rush): void {
  const create = (id: string, count: number, text = '') => {
    const item = {
      ...addressOf(id).key,
      n: numberOf(count),
      _v: { S: '0123456789abcdef' },
      text: { S: text },
    };
    table.engine.tables.write({ kind: 'put', table: DATA, item });
  };
  create(HOT, STOCK, 'x'.repeat(1_024 * (kilobytes - 1)));
  create(NEXT, 1);
  for (let shard = 0; shard < SHARDS; shard += 1) create(`${HOT}/${shard}`, STOCK);
  for (let payer = 0; payer < PAYERS; payer += 1) create(`payer/${payer}`, STOCK);
}

function shopOf(world: LoadWorld, host: Host, { declined = 0 }: Rush): Shop {
  const { holdfast } = host;
  let hold: Promise<Hold> | undefined;
  return {
    ...host,
    world,
    transactions: transactions(holdfast, { tables: TABLES }),
    numbers: sequence(holdfast, 'orders'),
    hold: () => (hold ??= holdfast.lock('stocktaking').acquire()),
    isDeclined: (id) => new SeededRandom(id).chance(declined),
  };
}

/** True for a failed request of which something may be committed. */
function isInDoubt({ outcome, error }: Sample, records: number): boolean {
  if (outcome !== 'failed') return false;
  return (
    records > 1 || error instanceof InvocationError || isHoldfastError(error, 'outcome-unknown')
  );
}

/** Counts the ways in which the stored items disagree with what the callers were told. */
function audit(
  { table }: LoadWorld,
  { change, orders }: Pattern,
  least: number,
  most: number,
): number {
  const items = table.engine.tables.itemsOf(DATA);
  const named = (prefix: string) => items.filter(({ id }) => stringOf(id)?.startsWith(prefix));
  const moved = sum(named(HOT).map((item) => countOf(item) - STOCK));
  const numbers = named('order/').map(({ id }) => Number(stringOf(id)?.split('/')[1]));
  const effects = orders === 'none' ? moved / change : numbers.length;
  const hasGap = orders === 'by number' && numbers.some((number) => number > effects);
  return [
    effects === 0,
    effects < least,
    effects > most,
    moved !== change * effects,
    hasGap,
  ].filter(Boolean).length;
}
