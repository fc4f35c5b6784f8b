import type { Attribute } from '../../core/table/attribute.ts';
import type { Condition, Operand, Path, Update } from '../../testing/emulator/expression.ts';
import { checkName, stored } from '../../testing/emulator/value.ts';
import type { Item } from './dynalite.ts';
import { decodeItem } from './wire.ts';

/** An entry of `Expected`, `QueryFilter`, `ScanFilter` or `AttributeUpdates`. */
interface Entry {
  readonly Action?: string;
  readonly Exists?: boolean;
  readonly ComparisonOperator?: string;
  readonly Value?: Item[string];
  readonly AttributeValueList?: readonly Item[string][];
}

export type Entries = Readonly<Record<string, Entry>>;

/** The names that the older parameters have for comparators. */
export const COMPARATORS = { EQ: '=', NE: '<>', LT: '<', LE: '<=', GT: '>', GE: '>=' } as const;

/** Translates the parameters that DynamoDB had before expressions, and collects placeholders. */
export class LegacyTranslator {
  readonly names: Record<string, string> = {};
  readonly values: Record<string, Attribute> = {};
  #count = 0;

  condition(entries: Entries, operator: unknown): Condition | undefined {
    const tests = Object.entries(entries).map(([name, entry]) => this.#test(name, entry));
    return tests.length === 0 ? undefined : join(operator === 'OR' ? 'or' : 'and', tests);
  }

  update(entries: Entries): Update {
    type Lists = { [Clause in keyof Update]: Update[Clause][number][] };
    const update: Lists = { set: [], remove: [], add: [], delete: [] };
    for (const [name, { Action = 'PUT', Value }] of Object.entries(entries)) {
      const path = this.#path(name);
      if (Value === undefined) update.remove.push(path);
      else if (Action === 'PUT') update.set.push({ path, value: this.#value(Value) });
      else if ('L' in Value) {
        const first = { kind: 'if_not_exists', path, otherwise: this.#value({ L: [] }) } as const;
        const second = this.#value(Value);
        update.set.push({ path, value: { kind: 'list_append', first, second } });
      } else {
        update[Action === 'ADD' ? 'add' : 'delete'].push({ path, value: this.#value(Value).name });
      }
    }
    return update;
  }

  #test(name: string, entry: Entry): Condition {
    const { ComparisonOperator: operator = entry.Exists === false ? 'NULL' : 'EQ', Value } = entry;
    const path = this.#path(name);
    const operand: Operand = { kind: 'path', path };
    const among = (entry.AttributeValueList ?? (Value ? [Value] : [])).map((each) =>
      this.#value(each),
    );
    const [argument = operand, high = operand] = among;
    switch (operator) {
      case 'NULL':
        return { kind: 'attribute_not_exists', path };
      case 'NOT_NULL':
        return { kind: 'attribute_exists', path };
      case 'CONTAINS':
        return { kind: 'contains', operand, argument };
      case 'NOT_CONTAINS':
        return { kind: 'not', condition: { kind: 'contains', operand, argument } };
      case 'BEGINS_WITH':
        return { kind: 'begins_with', operand, argument };
      case 'IN':
        return { kind: 'in', operand, among };
      case 'BETWEEN':
        return { kind: 'between', operand, low: argument, high };
      default: {
        const comparator = COMPARATORS[operator as keyof typeof COMPARATORS];
        return { kind: 'compare', comparator, left: operand, right: argument };
      }
    }
  }

  #path(name: string): Path {
    checkName(name);
    this.#count += 1;
    this.names[`#${this.#count}`] = name;
    return [`#${this.#count}`];
  }

  #value(value: Item[string]): Operand & { readonly kind: 'value' } {
    this.#count += 1;
    const name = `:${this.#count}`;
    Object.assign(this.values, stored(decodeItem({ [name]: value })));
    return { kind: 'value', name };
  }
}

/** Builds a balanced tree, because it is evaluated recursively and there can be many tests. */
function join(kind: 'and' | 'or', tests: readonly Condition[]): Condition {
  if (tests.length === 1) return tests[0] as Condition;
  const half = Math.floor(tests.length / 2);
  return { kind, left: join(kind, tests.slice(0, half)), right: join(kind, tests.slice(half)) };
}
