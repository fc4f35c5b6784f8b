import { Draft } from './draft.ts';
import { type Dynalite, type Item, type Message, type Rules, ServiceError } from './dynalite.ts';

const BYTES_MAX = 4 * 1024 * 1024;

const INPUT_RULES: Rules = {
  TransactItems: { notNull: true, lengthGreaterThanOrEqual: 1, lengthLessThanOrEqual: 100 },
  ClientRequestToken: { lengthLessThanOrEqual: 36 },
  ReturnConsumedCapacity: { enum: ['INDEXES', 'TOTAL', 'NONE'] },
};

/** For each kind of entry in `TransactItems`: the operation to run, and a required parameter. */
const KINDS = new Map<string, { readonly operation: string; readonly needs?: string }>([
  ['Get', { operation: 'GetItem' }],
  ['Put', { operation: 'PutItem' }],
  ['Update', { operation: 'UpdateItem', needs: 'UpdateExpression' }],
  ['Delete', { operation: 'DeleteItem' }],
  // A deletion evaluates the condition in the same way. Its draft is dropped.
  ['ConditionCheck', { operation: 'DeleteItem', needs: 'ConditionExpression' }],
]);

interface Entry {
  readonly kind: string;
  readonly operation: string;
  readonly request: Message;
}

/**
 * Runs the entries of a `TransactGetItems` or `TransactWriteItems`, each on a draft of its own.
 * Returns the drafts to store together, and the response to send after that.
 *
 * @throws ServiceError `TransactionCanceledException` with a reason for each entry, if one failed
 */
export async function transact(
  dynalite: Dynalite,
  input: Message,
): Promise<{ readonly drafts: readonly Draft[]; readonly output: Message }> {
  dynalite.check(input, INPUT_RULES);
  const entries = (input.TransactItems as Message[]).map((each) =>
    parse(dynalite, each, input.ReturnConsumedCapacity),
  );
  const drafts: Draft[] = [];
  const outputs: Message[] = [];
  const reasons: Message[] = [];
  for (const { operation, request } of entries) {
    const draft = new Draft(dynalite);
    drafts.push(draft);
    try {
      outputs.push(await draft.run(operation, request));
      reasons.push({ Code: 'None' });
    } catch (error) {
      reasons.push(reasonOf(error));
    }
  }

  const keys = drafts.flatMap(({ items }) => [...items.keys()]);
  if (new Set(keys).size < keys.length) {
    throw invalid('Transaction request cannot include multiple operations on one item');
  }
  if (outputs.length < entries.length) throw cancellation(reasons);
  refuseLarge(dynalite, drafts, outputs);
  const responses = entries[0]?.kind === 'Get' && {
    Responses: outputs.map(({ Item }) => ({ Item })),
  };
  return {
    drafts: drafts.filter((_, index) => entries[index]?.kind !== 'ConditionCheck'),
    output: { ...responses, ConsumedCapacity: capacityOf(outputs) },
  };
}

function parse(dynalite: Dynalite, entry: Message, ReturnConsumedCapacity: unknown): Entry {
  const [[kind = '', input] = [], ...others] = Object.entries(entry);
  const known = KINDS.get(kind);
  if (known === undefined || others.length > 0) {
    throw invalid('TransactItems can only contain one of Check, Put, Update or Delete');
  }
  const { operation, needs } = known;
  const rules = needs === undefined ? {} : { [needs]: { type: 'String', notNull: true } };
  // Reads in a transaction are always consistent, and cost as much.
  const asked = { ...(input as Message), ReturnConsumedCapacity, ConsistentRead: true };
  return { kind, operation, request: dynalite.parse(operation, asked, rules) };
}

/** The cancellation reason for a failed entry. Rethrows other errors, such as a missing table. */
function reasonOf(error: unknown): Message {
  const { __type: type = '', message: Message, Item } = (error as ServiceError).body ?? {};
  if (`${type}`.endsWith('#ConditionalCheckFailedException')) {
    return { Code: 'ConditionalCheckFailed', Message, Item };
  }
  if (`${type}`.endsWith('#ValidationException')) return { Code: 'ValidationError', Message };
  throw error;
}

function cancellation(CancellationReasons: readonly Message[]): ServiceError {
  const codes = CancellationReasons.map(({ Code }) => Code).join(', ');
  return new ServiceError(
    'TransactionCanceledException',
    `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`,
    { CancellationReasons },
  );
}

function invalid(message: string): ServiceError {
  return new ServiceError('ValidationException', message);
}

function refuseLarge(
  dynalite: Dynalite,
  drafts: readonly Draft[],
  outputs: readonly Message[],
): void {
  // dynalite writes the copies in indexes first, and the item last.
  const written = drafts.map(({ writes }) => writes.at(-1)?.value);
  const read = outputs.map(({ Item }) => Item as Item | undefined);
  const items = [...written, ...read].filter((item) => item !== undefined);
  const bytes = items.reduce((sum, item) => sum + dynalite.sizeOf(item), 0);
  if (bytes <= BYTES_MAX) return;
  throw invalid(
    'Collection size of items exceeded, which can also be caused by the aggregate size of the ' +
      'items in the transaction exceeding the 4MB limit',
  );
}

/** A transaction costs twice as much as its operations do on their own. */
function capacityOf(outputs: readonly Message[]): readonly Message[] | undefined {
  const units = new Map<string, number>();
  for (const { ConsumedCapacity } of outputs) {
    if (ConsumedCapacity === undefined) return undefined;
    const { TableName, CapacityUnits } = ConsumedCapacity as {
      readonly TableName: string;
      readonly CapacityUnits: number;
    };
    units.set(TableName, (units.get(TableName) ?? 0) + 2 * CapacityUnits);
  }
  return [...units].map(([TableName, CapacityUnits]) => ({ TableName, CapacityUnits }));
}
