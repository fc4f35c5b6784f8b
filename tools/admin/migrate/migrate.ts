import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { OUTAGE_MAX_MS } from '../../../lib/core/request/retry-loop.ts';
import type { RetryingClient } from '../../../lib/core/request/retrying-client.ts';
import { type Runtime, runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { type Attributes, sameAttributes, stringOf } from '../../../lib/core/table/attribute.ts';
import { decodeItem, encodeItem, type PlainItem } from '../../../lib/core/table/codec.ts';
import type { WriteStatement } from '../../../lib/core/table/engine.ts';
import { isFormat0, rowKeyOf } from '../../../lib/core/table/format-0.ts';
import { scanTable } from '../scan/scan-table.ts';
import { decide, parentOf, type Step } from './decide.ts';

/** A row that stays in format 0, because converting it would lose something. */
export interface Conflict {
  readonly pk: string;
  readonly sk: string;
  readonly reason: string;
}

/** Numbers of rows so far. In a dry run, of those that would be changed. */
export interface MigrationReport {
  scanned: number;
  converted: number;
  removed: number;
  readonly conflicts: Conflict[];
}

export interface MigrationOptions {
  readonly dryRun?: boolean | undefined;
  /** Called after each page of the scan, and after each row of format 0. */
  readonly onProgress?: ((report: Readonly<MigrationReport>) => void) | undefined;
}

const TITLE = 'table migrate';
const RETRIES = { outageMaxMs: OUTAGE_MAX_MS.wait };
const CHANGED: Step = {
  kind: 'conflict',
  reason: 'changed meanwhile: stop its writer, and repeat',
};

/**
 * Converts all rows of format 0, in every namespace. An old row goes only after its successor is
 * stored, so the migration can be interrupted anywhere and repeated.
 */
export function migrate(
  holdfast: Holdfast,
  options: MigrationOptions = {},
): Promise<MigrationReport> {
  return new Migration(runtimeOf(holdfast), options).run();
}

class Migration {
  readonly #runtime: Runtime;
  readonly #table: RetryingClient;
  readonly #options: MigrationOptions;
  readonly #report: MigrationReport = { scanned: 0, converted: 0, removed: 0, conflicts: [] };

  constructor(runtime: Runtime, options: MigrationOptions) {
    this.#runtime = runtime;
    this.#table = runtime.retrying(TITLE, RETRIES);
    this.#options = options;
  }

  async run(): Promise<MigrationReport> {
    const parents: Attributes[] = [];
    for await (const { items } of scanTable(this.#runtime, { ...RETRIES, isParallel: true })) {
      this.#report.scanned += items.length;
      this.#options.onProgress?.(this.#report);
      for (const item of items.filter(isFormat0)) {
        const key = rowKeyOf(item);
        if (key.kind !== 'transaction' && parentOf(key) === key.sortKey) parents.push(item);
        else await this.#migrate(item);
      }
    }
    // Heads and layouts go last: they open their partition to today's processes.
    const blocked = new Set(this.#report.conflicts.map(({ pk }) => pk));
    for (const item of parents) {
      if (!blocked.has(stringOf(item.pk))) await this.#migrate(item);
    }
    return this.#report;
  }

  async #migrate(item: Attributes): Promise<void> {
    const { time } = this.#runtime.client;
    const key = rowKeyOf(item);
    const parentKey = parentOf(key);
    // Any read tells the table's time.
    if (!time.isKnown) await this.#read(item);
    const parent = parentKey && (await this.#read({ ...item, sk: { S: parentKey } }));
    const row = decodeItem(item, Number);
    const planned = decide(key, row, decodeItem(parent || {}, Number), time.now().earliest);
    const step = await this.#apply(item, planned);
    if (step.kind === 'convert') this.#report.converted += 1;
    else if (step.kind === 'remove') this.#report.removed += 1;
    else this.#report.conflicts.push({ pk: `${row.pk}`, sk: key.sortKey, reason: step.reason });
    this.#options.onProgress?.(this.#report);
  }

  /** Returns the step, or the conflict that prevented it. */
  async #apply(old: Attributes, step: Step): Promise<Step> {
    if (step.kind === 'conflict') return step;
    const { table } = this.#runtime.client;
    if (step.kind === 'convert') {
      const item = encodeItem(step.row);
      if (sameAttributes(keyOf(item), keyOf(old))) {
        const isDone = await this.#write({ kind: 'put', table, item, ...unchanged(old) }, item);
        return isDone ? step : CHANGED;
      }
      const existing = await this.#read(item);
      if (existing !== undefined && !sameAttributes(existing, item)) {
        return conflictWith(decodeItem(existing, Number), step.row);
      }
      const condition = 'attribute_not_exists(pk)';
      if (!(await this.#write({ kind: 'put', table, item, condition }, item))) return CHANGED;
    }
    const removal = { kind: 'delete', table, key: keyOf(old), ...unchanged(old) } as const;
    return (await this.#write(removal, undefined)) ? step : CHANGED;
  }

  #read(item: Attributes): Promise<Attributes | undefined> {
    const { table } = this.#runtime.client;
    return this.#table.read({ table, key: keyOf(item) }, (found) => found);
  }

  /** True if the row is now as `wanted`, by this request or by an earlier copy of it. */
  async #write(statement: WriteStatement, wanted: Attributes | undefined): Promise<boolean> {
    if (this.#options.dryRun === true) return true;
    const { kind, row } = await this.#table.write(statement, (found) => found);
    return kind === 'applied' || sameAttributes(row, wanted);
  }
}

function keyOf({ pk, sk }: Attributes): Attributes {
  return { pk: { S: stringOf(pk) }, sk: { S: stringOf(sk) } };
}

/** Every write of either format changes a string or a number of its row. */
function unchanged(item: Attributes): Pick<WriteStatement, 'condition' | 'names' | 'values'> {
  const scalars = Object.entries(item).filter(([, value]) => 'S' in value || 'N' in value);
  return {
    condition: scalars.map((_, index) => `#a${index} = :a${index}`).join(' AND '),
    names: Object.fromEntries(scalars.map(([name], index) => [`#a${index}`, name])),
    values: Object.fromEntries(scalars.map(([, value], index) => [`:a${index}`, value])),
  };
}

function conflictWith(existing: PlainItem, { owner }: PlainItem): Step {
  const other = existing.owner ?? existing.nameOwner;
  const claims = other === undefined ? '' : `claimed by both '${owner}' and '${other}': `;
  const reason = `${claims}the row '${existing.sk}' is in its place; delete one of the two, and repeat`;
  return { kind: 'conflict', reason };
}
