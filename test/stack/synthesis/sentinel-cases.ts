import { describe, expect, test } from 'vitest';
import { isAllowed, statementsOf, textOf } from './policy.ts';
import { mappingIn, only, type StackTemplate } from './stack-runner.ts';

/** Checks the sentinel in a stack with all parts. */
export function describeSentinel(template: () => StackTemplate): void {
  describe('the sentinel', { timeout: 120_000 }, () => {
    const of = (type: string, id: string) =>
      Object.entries(template().Resources).filter(
        ([name, resource]) => resource.Type === type && name.startsWith(`HoldfastSentinel${id}`),
      );
    const propertiesOf = (type: string, id: string) => of(type, id)[0]?.[1].Properties;

    test('can send messages to itself, and gets them one by one', () => {
      expect(propertiesOf('AWS::Lambda::Function', 'Handler')).toMatchObject({
        RecursiveLoop: 'Allow',
        Timeout: 30,
      });
      expect(mappingIn(template(), 'Sentinel')).toMatchObject({
        BatchSize: 10,
        FunctionResponseTypes: ['ReportBatchItemFailures'],
        ScalingConfig: { MaximumConcurrency: 10 },
      });
      const [[id] = []] = of('AWS::SQS::Queue', 'DeadLetters');
      expect(propertiesOf('AWS::SQS::Queue', 'Queue')).toMatchObject({
        VisibilityTimeout: 60,
        RedrivePolicy: { deadLetterTargetArn: { 'Fn::GetAtt': [id, 'Arn'] }, maxReceiveCount: 5 },
      });
    });

    test('restarts lost chains every hour', () => {
      const rule = propertiesOf('AWS::Events::Rule', 'Hourly');
      expect(rule.ScheduleExpression).toBe('rate(1 hour)');
      const [[id] = []] = of('AWS::Lambda::Function', 'Handler');
      expect(rule.Targets[0].Arn).toEqual({ 'Fn::GetAtt': [id, 'Arn'] });
    });

    test('looks for parked starts every five minutes', () => {
      expect(propertiesOf('AWS::Events::Rule', 'ParkedStarts')).toMatchObject({
        ScheduleExpression: 'rate(5 minutes)',
        Targets: [{ Input: '{"onlyParked":true}' }],
      });
    });

    test('only has the permissions to sweep groups, and to announce rollouts', () => {
      const statements = statementsOf(template(), 'HoldfastSentinel');
      const table = `<${only(template(), 'AWS::DynamoDB::GlobalTable').id}.Arn>`;
      const may = (action: string, keys?: readonly string[]) =>
        isAllowed(statements, {
          action: `dynamodb:${action}`,
          resource: table,
          context: keys === undefined ? {} : { 'dynamodb:LeadingKeys': keys },
        });
      for (const action of ['GetItem', 'Query', 'UpdateItem', 'DeleteItem']) {
        expect(may(action, ['photos#group#resizers'])).toBe(true);
        expect(may(action, ['photos#lock#door'])).toBe(false);
        expect(may(action)).toBe(false);
      }
      for (const action of ['GetItem', 'PutItem', 'DeleteItem', 'Query']) {
        expect(may(action, ['photos#config#limits'])).toBe(/^(Get|Put)/.test(action));
      }
      expect(may('UpdateItem', ['_sentinel#chains#3'])).toBe(true);
      expect(may('DeleteItem', ['_sentinel#chains#3'])).toBe(false);
      expect(may('PutItem', ['photos#group#resizers'])).toBe(false);
      expect(may('Scan', ['photos#group#resizers'])).toBe(false);
      const resourcesOf = statements.flatMap(({ Resource }) => [Resource].flat().map(textOf));
      expect(resourcesOf).not.toContain('*');
    });

    test('has an alarm for dead letters', () => {
      const alarms = Object.entries(template().Resources).filter(([id, { Type }]) => {
        return Type === 'AWS::CloudWatch::Alarm' && id.startsWith('HoldfastAlarmsSentinel');
      });
      const watched = alarms.map(([, { Properties }]) => [
        Properties.MetricName,
        textOf(Properties.Dimensions[0].Value).replace(/[A-F0-9]{8}/, ''),
        Properties.Threshold,
      ]);
      expect(watched).toEqual([
        ['ApproximateNumberOfMessagesVisible', '<HoldfastSentinelDeadLetters.QueueName>', 0],
        ['ApproximateAgeOfOldestMessage', '<HoldfastSentinelQueue.QueueName>', 330],
      ]);
    });
  });
}
