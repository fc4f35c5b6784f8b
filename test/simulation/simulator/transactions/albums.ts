import { encodeItem } from '../../../../lib/core/table/codec.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { Hold } from '../../../../lib/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

/** Every writer appends to this item. */
const ALBUM = 'album';
/** Fenced like the album, but transactions replace it without reading it. */
const COVER = 'cover';
const REQUEST_TIMEOUT_MS = 500;

/**
 * Fenced writes, guarded transactions, plain transactions, and updates by code that knows nothing
 * of Holdfast, all on the same items. Every acknowledged photo must be in the album exactly once,
 * and no holder may write an item after a later one.
 */
export class Albums {
  readonly #problems = new Set<string>();
  readonly #acknowledged: string[] = [];
  /** Largest token of an acknowledged write, by item. */
  readonly #tokens = new Map<string, number>();
  /** Holds that have ended. They stand for holders that were paused. */
  readonly #staleHolds: Hold[] = [];
  #photos = 0;

  /** Returns the number of transactions that wrote something. */
  async step(client: Client): Promise<number> {
    const { holdfast, random } = client;
    const updates = [this.#update(client, ALBUM)];
    if (this.#staleHolds.length > 0) {
      updates.push(
        this.#update(client, random.pick([ALBUM, COVER]), random.pick(this.#staleHolds)),
      );
    }
    await Promise.all(updates);
    if (random.chance(0.5)) return this.#transact(client);
    const tried = await holdfast.lock(ALBUM).tryAcquire({ leaseMs: 3_000 });
    if (!tried.acquired) return this.#transact(client);
    const { hold } = tried;
    try {
      await this.#update(client, random.pick([ALBUM, COVER]), hold);
      return await this.#transact(client, hold);
    } catch (error) {
      if (isHoldfastError(error, 'fence-lost') || isHoldfastError(error, 'hold-ended')) return 0;
      throw error;
    } finally {
      this.#staleHolds.push(hold);
      await hold.release();
    }
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const [album] = await shop.read<{ photos: string[] }>([[ITEMS, { id: ALBUM }]]);
    const photos = album?.photos ?? [];
    const lost = this.#acknowledged.filter((photo) => !photos.includes(photo));
    const doubled = photos.filter((photo, index) => photos.indexOf(photo) !== index);
    return [
      ...this.#problems,
      ...lost.map((photo) => `${photo} is lost`),
      ...doubled.map((photo) => `${photo} was added twice`),
    ];
  }

  async #transact({ shop, random }: Client, hold?: Hold): Promise<number> {
    const photo = this.#newPhoto();
    const body = async (tx: Transaction) => {
      if (hold !== undefined) tx.guard(hold);
      if (random.chance(0.2)) tx.put(ITEMS, { id: COVER });
      else if (random.chance(0.25)) tx.add({ Put: { TableName: ITEMS, Item: { id: COVER } } });
      const album = await tx.get<{ photos: string[] }>(ITEMS, { id: ALBUM });
      const next = { id: ALBUM, photos: [...(album?.photos ?? []), photo], fence: hold?.token };
      if (random.chance(0.5)) tx.put(ITEMS, next);
      else tx.update(ITEMS, next, { set: next });
    };
    await shop.transact(body);
    this.#acknowledge(ALBUM, photo, hold);
    return 1;
  }

  /** Appends with a plain `UpdateItem`, fenced if there is a hold. Copies of it are refused. */
  async #update({ engine, clock }: Client, id: string, hold?: Hold): Promise<void> {
    const photo = this.#newPhoto();
    const plain = {
      // Without the table, this is the write of a process that has no transactions.
      TableName: this.#photos % 2 === 0 ? ITEMS : undefined,
      Key: { id },
      UpdateExpression: 'SET #photos = list_append(if_not_exists(#photos, :none), :new)',
      ConditionExpression: 'NOT contains(#photos, :photo)',
      ExpressionAttributeNames: { '#photos': 'photos' },
      ExpressionAttributeValues: { ':none': [], ':new': [photo], ':photo': photo },
    };
    const input = hold?.fence(plain) ?? plain;
    const latest = this.#tokens.get(id) ?? 0;
    const statement = {
      kind: 'update',
      table: ITEMS,
      key: encodeItem(input.Key),
      update: input.UpdateExpression,
      condition: input.ConditionExpression,
      names: input.ExpressionAttributeNames,
      values: encodeItem(input.ExpressionAttributeValues),
    } as const;
    const result = await Promise.race([engine.write(statement), sleep(clock, REQUEST_TIMEOUT_MS)]);
    if (result?.kind !== 'applied') return;
    if (hold !== undefined && hold.token < latest) {
      this.#problems.add(`${hold.token} wrote the ${id} after ${latest}`);
    }
    this.#acknowledge(id, photo, hold);
  }

  #acknowledge(id: string, photo: string, hold: Hold | undefined): void {
    if (id === ALBUM) this.#acknowledged.push(photo);
    this.#tokens.set(id, Math.max(this.#tokens.get(id) ?? 0, hold?.token ?? 0));
  }

  #newPhoto(): string {
    this.#photos += 1;
    return `photo-${this.#photos}`;
  }
}
