/** A stack with all four functions of the construct, clients, an operator, and a subscriber. */
import { App, Duration, RemovalPolicy, Stack } from 'aws-cdk-lib';
import { Runtime } from 'aws-cdk-lib/aws-lambda';
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs';
import { COMPLETE, Holdfast } from 'holdfast/infra';

const stack = new Stack(new App(), 'Fleet', { env: { region: 'us-east-1' } });
const coordination = new Holdfast(stack, 'Holdfast', {
  ...COMPLETE,
  sentinel: { intervalSeconds: 5 },
  multiRegion: { replicas: ['us-east-2', 'us-west-2'] },
  guardedRollouts: [{ alarm: { alarmName: 'errors' }, namespace: 'fleet', name: 'limits' }],
  removalPolicy: RemovalPolicy.DESTROY,
  deletionProtection: false,
});

function createFunction(handler: string, id = handler): NodejsFunction {
  const common = { runtime: Runtime.NODEJS_26_X, memorySize: 256, timeout: Duration.minutes(1) };
  const entry = handler === 'client' ? 'app/client.ts' : 'app/functions.ts';
  return new NodejsFunction(stack, id, { entry, handler, ...common });
}

coordination.connect(createFunction('client'), { namespace: 'fleet' });
coordination.connect(createFunction('reader'), { namespace: 'fleet', readOnly: true });
// Never invoked: the check only uses its role.
coordination.grantOperator(createFunction('reader', 'operator'));
coordination.subscribe(createFunction('subscriber'));
