import { HoldfastError } from '../util/errors.ts';
import { withDocumentEquality } from './document-equality.ts';

/** An item in DynamoDB's own notation, `{ id: { S: '7' } }`. */
export type Item = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** JSON input or output of an operation. */
export type Message = Readonly<Record<string, unknown>>;

type Done = (error: unknown, value?: unknown) => void;

/** Part of dynalite's store: the items of a table or an index, or descriptions of tables. */
export interface Database {
  lock(key: string, run: (release: (done: Done) => Done) => void): void;
  get(key: string, done: (error: unknown, value?: Item) => void): void;
  put(key: string, value: Item, done: Done): void;
  del(key: string, done: Done): void;
}

export interface Write {
  readonly type: 'put' | 'del';
  readonly key: string;
  readonly value?: Item;
}

/** The parts of dynalite's store that are used here. */
export interface DynaliteStore {
  readonly db: {
    open(): Promise<void>;
    /** Stores all writes or none, even if the process is killed meanwhile. */
    batch(writes: readonly Write[]): Promise<void>;
    close(): Promise<void>;
  };
  readonly tableDb: Database;
  getItemDb(table: string): Database;
  getIndexDb(kind: string, table: string, index: string): Database;
  getTable(name: string, done: Done): void;
}

/** Validation rules for an input, in dynalite's own format. */
export type Rules = Readonly<Record<string, object>>;

/** dynalite's implementation of DynamoDB's API, as functions. Its own server is not used. */
export interface Dynalite {
  readonly store: DynaliteStore;
  /** @throws ServiceError that lists every broken rule */
  check(input: Message, rules: Rules): void;
  /** Validates an input and returns it as a request. @throws ServiceError if it is invalid */
  parse(operation: string, input: Message, rules?: Rules): Message;
  /** Runs a request on `store`, or on a view of it. @throws ServiceError */
  run(operation: string, request: Message, on?: DynaliteStore): Promise<Message>;
  sizeOf(item: Item): number;
}

/** An error in DynamoDB's format. Errors that dynalite throws have such a `body` too. */
export class ServiceError extends Error {
  readonly body: Message;

  constructor(type: string, message: string, details: Message = {}) {
    super(message);
    this.body = { __type: `com.amazonaws.dynamodb.v20120810#${type}`, message, ...details };
  }
}

interface Operation {
  readonly run: (store: DynaliteStore, request: Message, done: Done) => void;
  readonly types: Rules;
  readonly custom: unknown;
}

const OPERATIONS = [
  ...['GetItem', 'BatchGetItem', 'Query', 'Scan'],
  ...['PutItem', 'UpdateItem', 'DeleteItem', 'BatchWriteItem'],
  ...['CreateTable', 'DescribeTable', 'UpdateTable', 'DeleteTable', 'ListTables'],
  ...['DescribeTimeToLive', 'TagResource', 'UntagResource', 'ListTagsOfResource'],
];

/** dynalite doesn't support this parameter, and would drop it from the request. */
const ADDED_RULES: Rules = {
  ReturnValuesOnConditionCheckFailure: { type: 'String', enum: ['ALL_OLD', 'NONE'] },
};

/**
 * Opens the store in `directory`, or an empty one in memory.
 *
 * @throws HoldfastError `peer-missing` when dynalite is not installed
 */
export async function openDynalite(directory: string | undefined): Promise<Dynalite> {
  const [databases, validations] = [await load('db/index'), await load('validations/index')];
  const operations = new Map<string, Operation>();
  for (const name of OPERATIONS) operations.set(name, await loadOperation(name));
  // By default, dynalite takes half a second to create, change or delete a table.
  const delays = { createTableMs: 0, deleteTableMs: 0, updateTableMs: 0 };
  const store: DynaliteStore = databases.create({ ...delays, path: directory });
  await store.db.open();

  const find = (name: string): Operation => {
    const operation = operations.get(name);
    if (operation === undefined) throw new ServiceError('UnknownOperationException', name);
    return operation;
  };
  return {
    store,
    check: (input, rules) => validations.checkValidations(input, rules, undefined, store),
    parse(name, input, rules) {
      const { types, custom } = find(name);
      const all = { ...types, ...ADDED_RULES, ...rules };
      const request = validations.checkTypes({ ...input }, all);
      validations.checkValidations(request, all, custom, store);
      const condition = request._condition;
      if (condition) condition.expression = withDocumentEquality(condition.expression);
      return request;
    },
    run: (name, request, on = store) =>
      new Promise((resolve, reject) => {
        find(name).run(on, request, (error, output) => {
          if (error) reject(error);
          else resolve(output as Message);
        });
      }),
    sizeOf: databases.itemSize,
  };
}

async function loadOperation(name: string): Promise<Operation> {
  const file = name.charAt(0).toLowerCase() + name.slice(1);
  return { run: await load(`actions/${file}`), ...(await load(`validations/${file}`)) };
}

/** Imports on demand, because dynalite is an optional peer that production programs don't need. */
async function load(file: string) {
  try {
    return (await import(/* @vite-ignore */ `dynalite/${file}.js`)).default;
  } catch (cause) {
    const { code, message } = cause as { readonly code?: unknown; readonly message?: unknown };
    // dynalite itself must be missing, not one of its files or dependencies. The message differs
    // between `import`, `require` and Yarn ("holdfast tried to access dynalite").
    const isModule = /MODULE_NOT_FOUND$/.test(`${code}`);
    const isAbsent = isModule && /(access |')dynalite/.test(`${message}`);
    if (!isAbsent) throw cause;
    throw new HoldfastError(
      'peer-missing',
      'the local table runs on dynalite, an optional peer: npm install --save-dev dynalite@4.0.0',
      { cause },
    );
  }
}
