import { type Row, rowOf } from '../../../../../lib/core/hold/row/rows.ts';
import type { Attributes } from '../../../../../lib/core/table/attribute.ts';
import type { ItemAddress, WriteStatement } from '../../../../../lib/core/table/engine.ts';
import { MemoryTables } from '../../../../../lib/testing/emulator/tables.ts';

export const ROW: ItemAddress = { table: 'table', key: { pk: { S: 'it' }, sk: { S: 'hold' } } };
export const SESSION_ROW: ItemAddress = {
  table: 'table',
  key: { pk: { S: 'session' }, sk: { S: 'session' } },
};

/** A table for single statements, to try out any order of arrival. */
export class RowTable {
  readonly #tables = new MemoryTables({ tables: { table: ['pk', 'sk'] } });

  /** Returns the result of each statement. */
  send(...statements: readonly WriteStatement[]): string {
    const kinds = statements.map((statement) => {
      const result = this.#tables.write(statement);
      return result.kind === 'failed' ? result.failure.message : result.kind;
    });
    return kinds.join(' ');
  }

  item(address: ItemAddress = ROW): Attributes | undefined {
    return this.#tables.peek(address);
  }

  row(): Row {
    const item = this.item();
    if (item === undefined) throw new Error('there is no row');
    return rowOf(item);
  }
}
