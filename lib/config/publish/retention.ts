import type { TableClient } from '../../core/request/client.ts';
import type { RetryingClient } from '../../core/request/retrying-client.ts';
import type { ExtraWrite } from '../../core/runtime/joining.ts';
import type { ItemAddress } from '../../core/table/engine.ts';
import { DEFAULT_VERSIONS, VERSIONS_MIN } from '../options.ts';
import {
  putRetention,
  retentionAddress,
  retentionOf,
  type Version,
  writeRetention,
} from '../rows.ts';

/**
 * Old versions are removed with every tenth version, so that publishing rarely pays for a query.
 */
const COMPACT_EVERY = 10;

/**
 * The `versions` setting: how many versions a document keeps. The setting is stored in the table.
 * Otherwise a publisher without the setting, such as the command line, would remove versions that
 * another publisher wants to keep.
 */
export class Retention {
  readonly #client: TableClient;
  readonly #head: ItemAddress;
  /**
   * The `versions` setting that this process last wrote, and the id of the last version that this
   * process published with that setting. Saves rewriting an unchanged setting.
   */
  #stored: { readonly versions: number; readonly id: string } | undefined;

  constructor(client: TableClient, head: ItemAddress) {
    this.#client = client;
    this.#head = head;
  }

  /** Stores the publisher's `versions` setting, unless it is missing or known to be stored. */
  async store(
    version: Version,
    versions: number | undefined,
    sender: Pick<RetryingClient, 'send'>,
  ): Promise<void> {
    if (this.#needsWrite(version, versions)) {
      const statement = writeRetention(this.#head, versions, version);
      await sender.send(() => this.#client.write(statement, retentionOf));
    }
    this.noteStored(version, versions);
  }

  /**
   * Returns the write of {@link store} for a transaction. Call {@link noteStored} after the commit.
   */
  plan(version: Version, versions: number | undefined): ExtraWrite | undefined {
    if (!this.#needsWrite(version, versions)) return undefined;
    const statement = putRetention(this.#head, versions, version);
    return { address: retentionAddress(this.#head), statement };
  }

  noteStored({ id }: Version, versions: number | undefined): void {
    if (versions !== undefined) this.#stored = { versions, id };
  }

  /** Reads the setting consistently. An outdated, smaller value would remove too many versions. */
  async read(sender: Pick<RetryingClient, 'send'>): Promise<number> {
    const { row } = await sender.send(() => this.#readOnce());
    return row ?? DEFAULT_VERSIONS;
  }

  /**
   * Returns the number of versions to keep if old ones are to be removed after this version, and
   * otherwise `undefined`. If the number can't be read, the removal is left to a later version.
   */
  async dueAfter({ version }: Version, named: number | undefined): Promise<number | undefined> {
    if (version % COMPACT_EVERY !== 0 || version <= VERSIONS_MIN) return undefined;
    if (named !== undefined) return named;
    const reply = await this.#readOnce().catch(() => undefined);
    return reply?.kind === 'read' ? (reply.row ?? DEFAULT_VERSIONS) : undefined;
  }

  #needsWrite({ parent }: Version, versions: number | undefined): versions is number {
    if (versions === undefined) return false;
    // Only publishers write the setting. If the new version follows this process's own last
    // version, nobody else has published in between, so the stored setting is still the one in
    // `#stored`.
    return this.#stored?.versions !== versions || this.#stored.id !== parent;
  }

  #readOnce() {
    return this.#client.read(retentionAddress(this.#head), true, retentionOf);
  }
}
