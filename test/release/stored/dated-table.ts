import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DynamoDB, type DynamoDBClientConfig, paginateScan } from '@aws-sdk/client-dynamodb';
import type { Attributes } from '../../../lib/core/table/attribute.ts';
import { type Clock, systemClock } from '../../../lib/core/util/clock.ts';
import { Holdfast } from '../../../lib/index.ts';
import { LocalEngine } from '../../../lib/local/engine/local-engine.ts';
import { HOST, serve } from '../../../lib/local/serve.ts';
import { clientFor } from '../../support/system/wire-server.ts';

/**
 * A local table whose clock can be set. Scans need DynamoDB's own protocol, and so real time, but a
 * dump must be opened at its own date.
 */
export class DatedTable implements AsyncDisposable {
  /** Shows the table's time. */
  readonly clock: Clock = { ...systemClock, wallMs: () => Date.now() + this.#offsetMs };
  readonly clientConfig: DynamoDBClientConfig;
  readonly #dynamo: DynamoDB;
  readonly #stop: () => Promise<void>;
  #offsetMs = 0;

  private constructor(port: number, stop: () => Promise<void>) {
    this.clientConfig = clientFor(port);
    this.#dynamo = new DynamoDB(this.clientConfig);
    this.#stop = stop;
  }

  static async start(wallMs: number): Promise<DatedTable> {
    const engine = await LocalEngine.open();
    const server = createServer((request, response) => {
      response.setHeader('Date', new Date(table.clock.wallMs()).toUTCString());
      void serve(engine, request, response);
    });
    await once(server.listen(0, HOST), 'listening');
    const table: DatedTable = new DatedTable((server.address() as AddressInfo).port, async () => {
      await engine.close();
      server.closeAllConnections();
      await once(server.close(), 'close');
    });
    table.setTime(wallMs);
    return table;
  }

  setTime(wallMs: number): void {
    this.#offsetMs = wallMs - Date.now();
  }

  /** Returns an instance of today's code. */
  open(table: string): Holdfast {
    return new Holdfast({ table, clientConfig: this.clientConfig, clock: this.clock });
  }

  /** Creates a table with Holdfast's keys. */
  async create(table: string, items: readonly Attributes[] = []): Promise<void> {
    await using holdfast = this.open(table);
    await holdfast.createTable();
    await this.put(table, items);
  }

  async put(table: string, items: readonly Attributes[]): Promise<void> {
    for (let from = 0; from < items.length; from += 25) {
      const puts = items
        .slice(from, from + 25)
        .map((item) => ({ PutRequest: { Item: item as never } }));
      await this.#dynamo.batchWriteItem({ RequestItems: { [table]: puts } });
    }
  }

  async scan(table: string): Promise<Attributes[]> {
    const items: Attributes[] = [];
    for await (const { Items = [] } of paginateScan(
      { client: this.#dynamo },
      { TableName: table },
    )) {
      items.push(...(Items as Attributes[]));
    }
    return items;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#dynamo.destroy();
    await this.#stop();
  }
}
