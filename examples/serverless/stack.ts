import { App, CfnOutput, Duration, RemovalPolicy, Stack } from 'aws-cdk-lib';
import { AttributeType, TableV2 } from 'aws-cdk-lib/aws-dynamodb';
import { Runtime } from 'aws-cdk-lib/aws-lambda';
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources';
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs';
import { DeduplicationScope, FifoThroughputLimit, Queue } from 'aws-cdk-lib/aws-sqs';
import { type ConnectOptions, Holdfast } from 'holdfast/infra';

const stack = new Stack(new App(), 'Shop');
// Lets `cdk destroy` delete the data. Remove it for production.
const temporary = { removalPolicy: RemovalPolicy.DESTROY, deletionProtection: false };
const partitionKey = { name: 'id', type: AttributeType.STRING };
const table = new TableV2(stack, 'Data', { partitionKey, ...temporary });
const queue = new Queue(stack, 'Placed', {
  visibilityTimeout: Duration.minutes(3),
  deadLetterQueue: { queue: new Queue(stack, 'Failed'), maxReceiveCount: 5 },
});
const parts = { fanOut: true };
const coordination = new Holdfast(stack, 'Coordination', { ...parts, ...temporary });

function createFunction(name: string, options: ConnectOptions = {}): NodejsFunction {
  const fn = new NodejsFunction(stack, name, {
    entry: `src/${name}.ts`,
    runtime: Runtime.NODEJS_26_X,
    memorySize: 512,
    timeout: Duration.seconds(30),
    environment: { DATA_TABLE: table.tableName, QUEUE_URL: queue.queueUrl },
  });
  table.grantReadWriteData(fn);
  coordination.connect(fn, options);
  return fn;
}

const orders = createFunction('orders');
queue.grantSendMessages(orders);
const source = new SqsEventSource(queue, { reportBatchItemFailures: true });
createFunction('worker', { reportingQueues: [queue] }).addEventSource(source);
coordination.subscribe(createFunction('changes'), {
  names: ['settings', 'printers'],
  namespaces: ['default'],
});

// The path for a rush: bookings wait in a FIFO queue, and the seller commits ten at a time.
const requested = new Queue(stack, 'Requested', {
  fifo: true,
  contentBasedDeduplication: true,
  // High throughput. Without both, all shows together get 300 bookings a second.
  deduplicationScope: DeduplicationScope.MESSAGE_GROUP,
  fifoThroughputLimit: FifoThroughputLimit.PER_MESSAGE_GROUP_ID,
  visibilityTimeout: Duration.minutes(3),
  deadLetterQueue: {
    queue: new Queue(stack, 'Undecided', { fifo: true, retentionPeriod: Duration.days(14) }),
    maxReceiveCount: 5,
  },
});
const bookings = createFunction('bookings');
bookings.addEnvironment('BOOKINGS_QUEUE_URL', requested.queueUrl);
requested.grantSendMessages(bookings);
const batches = new SqsEventSource(requested, { batchSize: 10, reportBatchItemFailures: true });
createFunction('seller', { reportingQueues: [requested] }).addEventSource(batches);

new CfnOutput(stack, 'Url', { value: orders.addFunctionUrl().url });
new CfnOutput(stack, 'HoldfastTable', { value: coordination.table.tableName });
new CfnOutput(stack, 'BookingsUrl', { value: bookings.addFunctionUrl().url });
new CfnOutput(stack, 'DataTable', { value: table.tableName });
