import { App, CfnOutput, Duration, RemovalPolicy, Stack } from 'aws-cdk-lib';
import { AttributeType, TableV2 } from 'aws-cdk-lib/aws-dynamodb';
import { Runtime } from 'aws-cdk-lib/aws-lambda';
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources';
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs';
import { Queue } from 'aws-cdk-lib/aws-sqs';
import { type ConnectOptions, Holdfast } from 'holdfast/infra';

const stack = new Stack(new App(), 'Shop');
// Lets `cdk destroy` delete the data. Remove it for production.
const temporary = { removalPolicy: RemovalPolicy.DESTROY, deletionProtection: false };
const partitionKey = { name: 'id', type: AttributeType.STRING };
const table = new TableV2(stack, 'Data', { partitionKey, ...temporary });
const parts = { fanOut: true, alarms: true };
const coordination = new Holdfast(stack, 'Coordination', { ...parts, ...temporary });

function createFunction(name: string, options: ConnectOptions = {}): NodejsFunction {
  const fn = new NodejsFunction(stack, name, {
    entry: `src/${name}.ts`,
    runtime: Runtime.NODEJS_26_X,
    memorySize: 512,
    timeout: Duration.seconds(30),
    environment: { DATA_TABLE: table.tableName },
  });
  table.grantReadWriteData(fn);
  coordination.connect(fn, options);
  return fn;
}

const orders = createFunction('orders');
coordination.addOutbox('steps', { handler: createFunction('worker') });
coordination.subscribe(createFunction('changes'), {
  names: ['settings', 'printers'],
  namespaces: ['default'],
});

// The path for a rush has a queue of its own, so that few sellers take large batches from it.
const retentionPeriod = Duration.days(14);
const requested = new Queue(stack, 'Requested', {
  retentionPeriod,
  visibilityTimeout: Duration.minutes(3),
  deadLetterQueue: {
    queue: new Queue(stack, 'Undecided', { retentionPeriod }),
    maxReceiveCount: 5,
  },
});
coordination.addOutbox('bookings', { queue: requested });
const bookings = createFunction('bookings');
const batches = new SqsEventSource(requested, {
  batchSize: 100,
  maxBatchingWindow: Duration.seconds(1),
  maxConcurrency: 2,
  reportBatchItemFailures: true,
});
createFunction('seller', { reportingQueues: [requested] }).addEventSource(batches);

new CfnOutput(stack, 'Url', { value: orders.addFunctionUrl().url });
new CfnOutput(stack, 'HoldfastTable', { value: coordination.table.tableName });
new CfnOutput(stack, 'BookingsUrl', { value: bookings.addFunctionUrl().url });
new CfnOutput(stack, 'DataTable', { value: table.tableName });
