import { checkKeyNames } from '../../../../lib/core/table/key-names.ts';
import { HoldfastError, isHoldfastError } from '../../../../lib/core/util/errors.ts';
import { isRecord } from '../../../../lib/core/util/record.ts';
import {
  DESCRIPTION_FIELDS,
  type LocalTableDefinition,
} from '../../../../lib/local/stack/tables.ts';
import type { Advice } from '../../../admin/document/advice.ts';
import { printable } from '../../../admin/format/text.ts';
import { misuse } from '../../../admin/misuse.ts';
import { readInput } from '../../terminal/read-input.ts';
import type { Terminal } from '../../terminal/terminal.ts';

type Entry = readonly [name: string, definition: unknown];

const EXPECTED =
  '--tables expects keys by table, such as { "photos": ["album", "name"] }, the output of ' +
  '`aws dynamodb describe-table`, the input of `create-table`, or a list of such outputs or inputs';

const ADVICE: Advice = {
  empty: 'add your tables, or leave out the option',
  tooLarge: 'keep only the definitions of the tables',
  otherFormat: 'convert it to one of them',
  unexpectedYaml: 'YAML needs a file named *.yaml',
  severalDocuments: 'put all tables into one list',
};

/**
 * Reads the file of `dev --tables`, and returns the option `tables` of the local stack.
 *
 * @throws `invalid-argument` or `config-too-large`, with the expected shape of the file
 */
export async function readTables(
  terminal: Terminal,
  file: string,
): Promise<Record<string, LocalTableDefinition>> {
  try {
    const tables = new Map<string, LocalTableDefinition>();
    const { value: content } = await readInput(terminal, file, { advice: ADVICE });
    for (const [name, definition] of listEntries(content, file)) {
      if (tables.has(name)) throw misuse(`${file} defines the table ${printable(name)} twice`);
      tables.set(name, parseDefinition(name, definition));
    }
    return Object.fromEntries(tables);
  } catch (cause) {
    if (!isHoldfastError(cause)) throw cause;
    throw new HoldfastError(cause.code, `${cause.message}. ${EXPECTED}`, { cause });
  }
}

function listEntries(content: unknown, file: string): readonly Entry[] {
  if (Array.isArray(content) && content.length > 0) {
    return content.map((item, index) => {
      const entry = findNamedTable(item);
      if (entry === undefined) throw misuse(`item ${index + 1} of ${file} has no TableName`);
      return entry;
    });
  }
  if (!isRecord(content)) throw misuse(`${file} defines no tables`);
  const single = findNamedTable(content);
  if (single !== undefined) return [single];
  if (Array.isArray(content.KeySchema) && content.KeySchema.some(isRecord)) {
    throw misuse(`${file} has no TableName`);
  }
  if (isRecord(content.Resources) && !isDefinition(content.Resources)) {
    throw misuse(`${file} looks like a CloudFormation template, which is not supported`);
  }
  return Object.entries(content);
}

/** Recognizes the input of `create-table`, and a description with or without its wrapper. */
function findNamedTable(value: unknown): Entry | undefined {
  if (!isRecord(value)) return undefined;
  if (typeof value.TableName === 'string') return [value.TableName, value];
  const field = DESCRIPTION_FIELDS.find((each) => each in value);
  if (field === undefined) return undefined;
  const { [field]: description, ...others } = value;
  // Beside other tables, `Table` is a name too. An SDK's response has only metadata beside it.
  return Object.values(others).some(isDefinition) ? undefined : findNamedTable(description);
}

function isDefinition(value: unknown): boolean {
  return Array.isArray(value) || (isRecord(value) && 'KeySchema' in value);
}

/**
 * Keeps only keys and indexes, which `CreateTable` then checks. It would refuse the capacities in
 * the description of an on-demand table, which are 0.
 */
function parseDefinition(name: string, definition: unknown): LocalTableDefinition {
  if (!isRecord(definition)) {
    checkKeyNames(name, definition);
    return definition as readonly string[];
  }
  const listOf = (field: string): unknown[] => {
    const list = definition[field];
    if (Array.isArray(list)) return list;
    throw misuse(`tables.${printable(name)} needs a list in ${field}`);
  };
  const indexesOf = (field: string) =>
    definition[field] ? omitEmpty(listOf(field).map(parseIndex)) : undefined;
  return {
    KeySchema: listOf('KeySchema'),
    AttributeDefinitions: listOf('AttributeDefinitions'),
    GlobalSecondaryIndexes: indexesOf('GlobalSecondaryIndexes'),
    LocalSecondaryIndexes: indexesOf('LocalSecondaryIndexes'),
  } as LocalTableDefinition;
}

function parseIndex(index: unknown): unknown {
  if (!isRecord(index) || !isRecord(index.Projection)) return index;
  const { IndexName, KeySchema, Projection } = index;
  const NonKeyAttributes = omitEmpty(Projection.NonKeyAttributes);
  return { IndexName, KeySchema, Projection: { ...Projection, NonKeyAttributes } };
}

/** Some SDKs describe a missing list as an empty list, which `CreateTable` refuses. */
function omitEmpty(list: unknown): unknown {
  return Array.isArray(list) && list.length === 0 ? undefined : list;
}
