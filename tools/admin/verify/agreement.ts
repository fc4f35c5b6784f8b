import type { Attribute, Attributes } from '../../../lib/core/table/attribute.ts';
import type { Engine, Statement, WriteStatement } from '../../../lib/core/table/engine.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { faultOf, SpoiledError } from './faults.ts';
import { type Finding, failedWith, holds, isUnsupported } from './finding.ts';
import type { Fixture } from './fixture.ts';

/** A request to an engine, and its outcome. */
export type EngineProbe = (engine: Engine) => Promise<object>;

/** Titles of the requests that a table may lack. */
const TRANSACTIONAL = /transaction/;

/**
 * Sends the same requests to the table and to the engine in memory, with which Holdfast is tested.
 * Both must have the same outcomes. Leaves out transactions if the table has none.
 */
export async function checkAgreement(fixture: Fixture): Promise<Finding> {
  const { engine, table, ttl } = fixture;
  const memory = new MemoryEngine({ tables: { [table]: ['pk', 'sk'] } });
  const requests = Object.entries(requestsTo(table, fixture.key('rows').pk.S, ttl));
  const differences: string[] = [];
  let first: { readonly response: object; readonly text: string } | undefined;
  let same = 0;
  for (const [title, send] of requests) {
    const expected = comparable(await send(memory));
    const response = await send(engine);
    const fault = faultOf(response);
    if (fault !== undefined) {
      // The two engines may now have different rows, so later outcomes can't be compared.
      if (differences.length > 0) break;
      throw new SpoiledError(`${title}: ${fault.reason}: ${fault.message}`, fault);
    }
    const actual = comparable(response);
    if (expected === actual) {
      same += 1;
    } else if (!(isUnsupported(response) && TRANSACTIONAL.test(title))) {
      differences.push(title);
      first ??= { response, text: `expected ${expected}, got ${actual}` };
    }
  }
  if (first !== undefined) {
    // The later differences may follow from the first.
    return failedWith([first.response], `${differences.join(', ')}. The first: ${first.text}`);
  }
  return holds(`${same} kinds of requests have the same outcome as in Holdfast's tests`);
}

/** Makes statements for the rows of one partition. */
class Partition {
  readonly #table: string;
  readonly #pk: string;
  readonly #ttl: Attribute;

  constructor(table: string, pk: string, ttl: Attribute) {
    this.#table = table;
    this.#pk = pk;
    this.#ttl = ttl;
  }

  address(sk: string) {
    return { table: this.#table, key: { pk: { S: this.#pk }, sk: { S: sk } } };
  }

  put(sk: string, item: Attributes, condition?: string): WriteStatement {
    const { table, key } = this.address(sk);
    return { kind: 'put', table, item: { ...key, ttl: this.#ttl, ...item }, condition };
  }

  remove(sk: string, condition?: string): WriteStatement {
    return { kind: 'delete', ...this.address(sk), condition };
  }

  update(sk: string, update: string, values: Attributes = {}, condition?: string): WriteStatement {
    return {
      kind: 'update',
      ...this.address(sk),
      update,
      condition,
      showsItem: true,
      ...(update.includes('#m') && { names: { '#m': 'map' } }),
      ...(Object.keys(values).length > 0 && { values }),
    };
  }

  absence(sk: string): Statement {
    return { kind: 'check', ...this.address(sk), condition: 'attribute_not_exists(pk)' };
  }

  page({
    descending,
    after,
  }: {
    readonly descending?: true;
    readonly after?: string;
  } = {}): EngineProbe {
    const where = 'pk = :pk AND begins_with(sk, :sk)';
    const values = { ':pk': { S: this.#pk }, ':sk': { S: 'c' } };
    const common = { table: this.#table, where, values, limit: 2, consistent: true };
    const position = after === undefined ? undefined : this.address(after).key;
    return (engine) => engine.query({ ...common, descending, after: position });
  }

  together(token: string, ...statements: Statement[]): EngineProbe {
    const own = `${this.#pk.slice(-20)}${token}`;
    return (engine) => engine.transactWrite(statements, { token: own });
  }
}

/** Lists the kinds of requests that the library sends, by their titles. Send them in this order. */
export function requestsTo(
  table: string,
  pk: string,
  ttl: Attribute,
): Readonly<Record<string, EngineProbe>> {
  const rows = new Partition(table, pk, ttl);
  const write = (statement: WriteStatement) => (engine: Engine) => engine.write(statement);
  const get = (sk: string): EngineProbe => {
    return (engine) => engine.get({ ...rows.address(sk), consistent: true });
  };
  const one = { ':n': { N: '1' } };
  const add = rows.update('t', 'ADD n :n', one);
  const insert = rows.put('t', { n: { N: '1' } }, 'attribute_not_exists(pk)');
  const a = { n: { N: '1.50' }, free: { NULL: true } } as const;

  return {
    'an insertion': write(rows.put('a', a, 'attribute_not_exists(pk)')),
    'an insertion of what is there': write(rows.put('a', {}, 'attribute_not_exists(pk)')),
    'a sum and a map': write(
      rows.update('a', 'SET n = n + :n, #m = :m', { ...one, ':m': { M: { x: { L: [] } } } }),
    ),
    'an append to a list in a map': write(
      rows.update('a', 'SET #m.x = list_append(#m.x, :l)', { ':l': { L: [{ S: '' }] } }),
    ),
    'a default': write(rows.update('a', 'SET k = if_not_exists(k, :n)', one)),
    'a copy of an attribute that is not there': write(rows.update('a', 'SET #m.n = nothing')),
    'an update under a comparison': write(
      rows.update(
        'a',
        'REMOVE k',
        one,
        'n > :n AND (k <> :n OR k = :n) AND NOT attribute_exists(x)',
      ),
    ),
    'an update that a comparison refuses': write(rows.update('a', 'REMOVE n', one, 'n < :n')),
    'an update without an item': write(rows.update('b', 'ADD n :n REMOVE #m', one)),
    'what is there': get('a'),
    'what is not there': get('none'),
    'a deletion that is refused': write(rows.remove('a', 'attribute_exists(nothing)')),
    'a deletion': write(rows.remove('b')),
    'a deletion of nothing, on a condition': write(rows.remove('b', 'attribute_exists(pk)')),
    'a first row of a list': write(rows.put('c1', {})),
    'a third row of a list': write(rows.put('c3', {})),
    'a second row of a list': write(rows.put('c2', { b: { B: new Uint8Array([1, 2]) } })),
    'a first page': rows.page(),
    'a second page': rows.page({ after: 'c2' }),
    'a first page from behind': rows.page({ descending: true }),
    'a second page from behind': rows.page({ descending: true, after: 'c2' }),
    'several items at once': (engine) =>
      engine.batchGet({
        table,
        keys: ['c2', 'none', 'a'].map((sk) => rows.address(sk).key),
        consistent: true,
      }),
    'a transaction': rows.together('1', insert, rows.absence('f')),
    'a copy of that transaction': rows.together('1', insert, rows.absence('f')),
    'a transaction that is refused': rows.together('2', insert, rows.absence('f')),
    'a transaction with two writes of one item': rows.together('3', add, add),
    'a transaction that adds': rows.together('4', add),
    'a copy of the transaction that adds': rows.together('4', add),
    'a transaction that reads': (engine) =>
      engine.transactGet(['t', 'f'].map((sk) => rows.address(sk))),
  };
}

/** Members of a result that may differ between engines. */
const OWN_WORDS = ['dateMs', 'message', 'host', 'cause'];

/** Converts a result to text, to compare those of two engines. */
export function comparable(result: object): string {
  const shared = (name: string, value: unknown) => {
    if (OWN_WORDS.includes(name)) return undefined;
    if (value === null || typeof value !== 'object' || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort());
  };
  return JSON.stringify(result, shared);
}
