import { Duration, Stack } from 'aws-cdk-lib';
import type { ITableV2 } from 'aws-cdk-lib/aws-dynamodb';
import { Rule } from 'aws-cdk-lib/aws-events';
import { LambdaFunction as LambdaTarget } from 'aws-cdk-lib/aws-events-targets';
import { Grant } from 'aws-cdk-lib/aws-iam';
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import { SqsDestination } from 'aws-cdk-lib/aws-lambda-destinations';
import type { RetentionDays } from 'aws-cdk-lib/aws-logs';
import type { Queue } from 'aws-cdk-lib/aws-sqs';
import { Construct } from 'constructs';
import { ALARM_AGE_MAX_MS, VARIABLE } from '../functions/settings.ts';
import { createDeadLetters } from './dead-letters.ts';
import { createFunction } from './function.ts';
import { documentStatement } from './grants.ts';
import type { GuardedRollout } from './props.ts';

export interface RolloutGuardProps {
  readonly table: ITableV2;
  readonly guarded: readonly GuardedRollout[];
  readonly logRetention: RetentionDays | undefined;
  readonly tracing: boolean;
}

/** Function that aborts rollouts when alarms go off. */
export class RolloutGuard extends Construct {
  /** The function. */
  readonly handler: LambdaFunction;
  /** Alarms whose rollouts could not be aborted. */
  readonly failures: Queue;

  /** @internal */
  constructor(scope: Construct, id: string, props: RolloutGuardProps) {
    super(scope, id);
    const { table, guarded, logRetention, tracing } = props;
    const documents = guarded.map(({ alarm, namespace, name }) => ({
      alarm: alarm.alarmName,
      namespace,
      name,
    }));
    const { handler, role } = createFunction(this, {
      name: 'rollout',
      table,
      access: 'write',
      description: "Aborts rollouts of Holdfast's documents when their alarms go off",
      environment: {
        [VARIABLE.table]: table.tableName,
        [VARIABLE.guardedRollouts]: Stack.of(this).toJsonString(documents),
      },
      logRetention,
      tracing,
    });
    this.handler = handler;
    this.failures = createDeadLetters(this, 'Failures');
    // Lambda would keep an event for 6 hours, but an old alarm must not abort a later rollout.
    const maxEventAge = Duration.millis(ALARM_AGE_MAX_MS);
    handler.configureAsyncInvoke({ maxEventAge, onFailure: new SqsDestination(this.failures) });
    const { actions, resources, conditions } = documentStatement(table, guarded);
    Grant.addToPrincipal({ grantee: role, actions, resourceArns: resources, conditions });
    new Rule(this, 'Alarms', {
      eventPattern: {
        source: ['aws.cloudwatch'],
        detailType: ['CloudWatch Alarm State Change'],
        detail: {
          alarmName: [...new Set(documents.map(({ alarm }) => alarm))],
          state: { value: ['ALARM'] },
        },
      },
      targets: [new LambdaTarget(handler, { maxEventAge, deadLetterQueue: this.failures })],
    });
  }
}
