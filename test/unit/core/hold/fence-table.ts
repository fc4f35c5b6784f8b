import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import {
  DynamoDBDocumentClient,
  GetCommand,
  PutCommand,
  type PutCommandInput,
  UpdateCommand,
  type UpdateCommandInput,
} from '@aws-sdk/lib-dynamodb';
import { type LocalTable, startLocalTable } from '../../../../lib/local/index.ts';
import { createPlainTable } from '../../../support/tables/create-plain-table.ts';

type Row = Record<string, unknown>;

/** A user's own table on a real engine, written by the user's own client. */
export class FenceTable implements AsyncDisposable {
  readonly TableName = 'albums';
  readonly #local: LocalTable;
  readonly #client: DynamoDBClient;
  readonly #documents: DynamoDBDocumentClient;
  #keys = 0;

  /** Settings for other clients of the same engine. */
  get clientConfig(): LocalTable['clientConfig'] {
    return this.#local.clientConfig;
  }

  private constructor(local: LocalTable) {
    this.#local = local;
    this.#client = new DynamoDBClient({ ...local.clientConfig, maxAttempts: 1 });
    this.#documents = DynamoDBDocumentClient.from(this.#client);
  }

  static async start(): Promise<FenceTable> {
    const table = new FenceTable(await startLocalTable());
    await createPlainTable(table.clientConfig, table.TableName);
    return table;
  }

  /** Key of an item that no other test uses. */
  nextKey(): { id: string } {
    this.#keys += 1;
    return { id: `item ${this.#keys}` };
  }

  async put(Item: Row): Promise<void> {
    await this.#documents.send(new PutCommand({ TableName: this.TableName, Item }));
  }

  async get(Key: Row): Promise<Row | undefined> {
    const { TableName } = this;
    const { Item } = await this.#documents.send(new GetCommand({ TableName, Key }));
    return Item;
  }

  /** Returns false if the condition refused the write. Throws any other error. */
  async update(input: UpdateCommandInput): Promise<boolean> {
    return applied(this.#documents.send(new UpdateCommand(input)));
  }

  async replace(input: PutCommandInput): Promise<boolean> {
    return applied(this.#documents.send(new PutCommand(input)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#client.destroy();
    await this.#local.stop();
  }
}

async function applied(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if ((error as Error).name === 'ConditionalCheckFailedException') return false;
    throw error;
  }
}
