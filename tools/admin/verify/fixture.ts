import { Holdfast } from '../../../lib/api/holdfast.ts';
import {
  type Attribute,
  type Attributes,
  textOfAttributes,
} from '../../../lib/core/table/attribute.ts';
import type {
  Engine,
  Failed,
  Statement,
  Unknown,
  WriteResult,
  WriteStatement,
} from '../../../lib/core/table/engine.ts';
import { type Clock, sleep } from '../../../lib/core/util/clock.ts';
import type { Random } from '../../../lib/core/util/random.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import { repeatIfSpoiled, resending } from './faults.ts';
import { decided, type Finding, hasReason } from './finding.ts';
import type { Replication } from './replication.ts';

const DAY_SECONDS = 86_400;

const NO_TRANSACTIONS = {
  kind: 'failed',
  failure: { reason: 'unsupported', retryable: false, message: 'the table has no transactions' },
} as const;

type RowKey = Readonly<Record<'pk' | 'sk', { readonly S: string }>>;

/** Returns the key that is read to see whether the table responds. Nothing writes its row. */
export function probeKey(namespace: string): RowKey {
  return rowKey(namespace, 'probe');
}

/** A key starts with the namespace, as policies require. */
function rowKey(namespace: string, name: string): RowKey {
  return { pk: { S: `${namespace}#verify#${name}` }, sk: { S: 'row' } };
}

/**
 * The part of a table where checks write: rows with unique names, beside those of other programs.
 */
export class Fixture {
  readonly table: string;
  readonly namespace: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Shows the refusals of a table without transactions as `unsupported`. */
  readonly engine: Engine;
  /** Shows every response as programs get it. */
  readonly plainEngine: Engine;
  readonly replication: Replication;
  /** Time to live of plain rows, in case the run is interrupted before it deletes them. */
  readonly ttl: Attribute;
  /** All writes so far, in order. */
  readonly sent: WriteStatement[] = [];
  readonly #keys = new Map<string, Attributes>();
  #id: string;

  constructor(
    parts: Pick<Fixture, 'table' | 'namespace' | 'clock' | 'random' | 'engine' | 'replication'>,
  ) {
    this.table = parts.table;
    this.namespace = parts.namespace;
    this.clock = parts.clock;
    this.random = parts.random;
    this.replication = parts.replication;
    this.plainEngine = this.#recording(parts.engine);
    this.engine = this.#explaining(this.plainEngine);
    this.#id = parts.random.id();
    this.ttl = { N: `${Math.ceil(parts.clock.wallMs() / 1_000) + DAY_SECONDS}` };
  }

  /** Returns a unique name for a lock or another resource. */
  name(what: string): string {
    return `verify/${this.#id}/${what}`;
  }

  /** Returns the key of a plain row. */
  key(what: string): RowKey {
    return rowKey(this.namespace, this.name(what));
  }

  /** Creates an instance that looks like another process to the table. */
  open(label: string): Holdfast {
    const { engine, table, namespace, clock, random } = this;
    return new Holdfast({ engine, table, namespace, label, clock, random });
  }

  /** Sends a request that is safe to repeat, until the table decides it. @throws if it doesn't */
  async decide<Response extends object>(
    send: () => Promise<Response>,
  ): Promise<Exclude<Response, Failed | Unknown>> {
    return decided(await resending(this.clock, send));
  }

  /**
   * Runs a check, and repeats it if a fault spoils it. Each attempt gets new names, so that the
   * rows and late requests of an earlier attempt can't disturb it. Run one check at a time.
   */
  run(check: (fixture: Fixture) => Promise<Finding>): Promise<Finding> {
    return repeatIfSpoiled(this.clock, () => {
      this.#id = this.random.id();
      return check(this);
    });
  }

  /** Deletes all rows that were written. Returns the last response for each row that is left. */
  async clean(): Promise<WriteResult[]> {
    let responses: WriteResult[] = [];
    let keys = [...this.#keys.values()];
    for (let attempt = 1; keys.length > 0 && attempt <= 5; attempt += 1) {
      // After the check of throttling, a row may be busy for a while.
      if (attempt > 1) await sleep(this.clock, 1_000);
      const { table } = this;
      const deletions = keys.map((key) => this.engine.write({ kind: 'delete', table, key }));
      responses = await Promise.all(deletions);
      keys = keys.filter((_, index) => responses[index]?.kind !== 'applied');
    }
    return responses.filter(({ kind }) => kind !== 'applied');
  }

  /**
   * Wraps an engine so that a table without transactions reports them as `unsupported`. AWS does
   * not document the error with which a strongly consistent table refuses them.
   */
  #explaining(engine: Engine): Engine {
    const isInvalid = (response: object) => hasReason(response, 'invalid-request');
    return intercept(engine, async ({ operation }, next) => {
      if (!operation.startsWith('transact')) return next();
      if (this.replication.kind === 'strong') return NO_TRANSACTIONS;
      const response = await next();
      // An invalid request means "no transactions" only if the replication is unknown, and the
      // simplest transaction is invalid too. Otherwise a real error would be excused.
      if (!isInvalid(response) || this.replication.kind !== 'unknown') return response;
      const address = { table: this.table, key: this.key('none') };
      const simplest = await resending(this.clock, () => engine.transactGet([address]));
      return isInvalid(simplest) ? NO_TRANSACTIONS : response;
    });
  }

  #recording(engine: Engine): Engine {
    return intercept(engine, async ({ operation, request }, next) => {
      if (operation === 'write') this.#note(request);
      if (operation === 'transactWrite') for (const statement of request) this.#note(statement);
      return next();
    });
  }

  #note(statement: Statement): void {
    if (statement.kind === 'check') return;
    this.sent.push(statement);
    const { pk, sk } = statement.kind === 'put' ? statement.item : statement.key;
    if (pk === undefined || sk === undefined) return;
    this.#keys.set(textOfAttributes({ pk, sk }), { pk, sk });
  }
}
