/** The consumer of `holdfast.ts`, with the same key and comparison of the body, in Powertools. */
import {
  BatchProcessor,
  EventType,
  processPartialResponse,
  SqsFifoPartialProcessorAsync,
} from '@aws-lambda-powertools/batch';
import { IdempotencyConfig, makeIdempotent } from '@aws-lambda-powertools/idempotency';
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';
import type { Context, SQSEvent, SQSRecord } from 'aws-lambda';

export function createHandler<Parcel>(
  work: (parcel: Parcel) => Promise<void>,
  persistenceStore = new DynamoDBPersistenceLayer({
    tableName: `${process.env.HOLDFAST_TABLE}`,
    keyAttr: 'pk',
    sortKeyAttr: 'sk',
  }),
) {
  const config = new IdempotencyConfig({
    eventKeyJmesPath: 'powertools_json(body).id',
    payloadValidationJmesPath: 'powertools_json(body)',
  });
  const handleRecord = makeIdempotent(
    async ({ body }: SQSRecord) => {
      await work(JSON.parse(body));
      // Powertools runs the work again if it has stored no result.
      return 'shipped';
    },
    { persistenceStore, config },
  );
  const [standard, fifo] = [new BatchProcessor(EventType.SQS), new SqsFifoPartialProcessorAsync()];
  return (event: SQSEvent, context: object) => {
    config.registerLambdaContext(context as Context);
    return event.Records[0]?.eventSourceARN.endsWith('.fifo')
      ? processPartialResponse(event, handleRecord, fifo, { skipGroupOnError: true })
      : processPartialResponse(event, handleRecord, standard);
  };
}
