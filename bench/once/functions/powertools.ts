/** The function of `holdfast.ts`, with the idempotency of Powertools. */
import { IdempotencyConfig, makeIdempotent } from '@aws-lambda-powertools/idempotency';
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';

const persistenceStore = new DynamoDBPersistenceLayer({
  tableName: `${process.env.HOLDFAST_TABLE}`,
  keyAttr: 'pk',
  sortKeyAttr: 'sk',
});

export const handler = makeIdempotent(
  async ({ bytes }: { key: string; bytes: number }) => ({ text: 'x'.repeat(bytes) }),
  { persistenceStore, config: new IdempotencyConfig({ eventKeyJmesPath: 'key' }) },
);
