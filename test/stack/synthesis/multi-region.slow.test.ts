import type { Stack } from 'aws-cdk-lib';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { claimRun, noteProgress } from '../../../functions/garbage/rows.ts';
import { COMPLETE, type OtherRegions } from '../../../infra/index.ts';
import { checkRegions } from '../../../infra/regions.ts';
import { ENGINES, useEngine } from '../../integration/conformance/engines.ts';
import { metricsAsked, metricsWritten } from './own-metrics.ts';
import { isAllowed, statementsOf } from './policy.ts';
import { environmentOf, only, runGarbageSweep } from './stack-runner.ts';
import { removeOutputs, type Synthesized, synthesize } from './synthesize.ts';

// AWS's rules take seconds, and much longer on a busy machine.
const SLOW = { timeout: 120_000 };

const REGIONS = { replicas: ['us-east-1', 'us-east-2'] };
let strong: Synthesized;
beforeAll(async () => {
  strong = await synthesize({
    props: { ...COMPLETE, multiRegion: REGIONS, maxReadUnits: 500 },
    region: 'us-west-2',
    extend: (holdfast, stack) => {
      holdfast.grantClient(roleIn(stack, 'Client'), { namespaces: ['photos'] });
    },
    // `npm run deploy:check` also applies the CDK's own rules, which take seconds.
    nag: true,
  });
}, SLOW.timeout);
afterAll(removeOutputs);

function roleIn(stack: Stack, name: string): Role {
  return new Role(stack, name, { assumedBy: new ServicePrincipal('ecs-tasks.amazonaws.com') });
}

describe('a table in several regions', SLOW, () => {
  test('is strongly consistent in three, protected in each, and has no time to live', () => {
    const { Properties } = only(strong.template, 'AWS::DynamoDB::GlobalTable');
    expect(Properties.MultiRegionConsistency).toBe('STRONG');
    expect(Properties).not.toHaveProperty('TimeToLiveSpecification');
    expect(Properties.StreamSpecification).toEqual({ StreamViewType: 'NEW_AND_OLD_IMAGES' });
    const replicas = Properties.Replicas as { readonly Region: string }[];
    expect(replicas.map(({ Region }) => Region).sort()).toEqual([
      'us-east-1',
      'us-east-2',
      'us-west-2',
    ]);
    for (const replica of replicas) {
      expect(replica).toMatchObject({
        DeletionProtectionEnabled: true,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
      });
    }
  });

  test('has expired rows deleted without a break, with a tenth of its capacity', () => {
    const [rule] = Object.entries(strong.template.Resources).filter(
      ([id, { Type }]) => Type === 'AWS::Events::Rule' && id.startsWith('HoldfastGarbageSweep'),
    );
    expect(rule?.[1].Properties.ScheduleExpression).toBe('rate(5 minutes)');
    const { HOLDFAST_GARBAGE_UNITS_PER_SECOND: units } = environmentOf(
      strong.template,
      'GarbageSweep',
    );
    expect(units).toBe('50');
    const alarms = Object.keys(strong.template.Resources).filter((id) => /AlarmsGarbage/.test(id));
    expect(alarms).toHaveLength(2);
  });

  test('has alarms and graphs for the metrics that the functions write', () => {
    const asked = metricsAsked(strong.template);
    const written = metricsWritten(table());
    expect(asked.length).toBeGreaterThan(2);
    expect(asked.filter((metric) => !written.has(metric))).toEqual([]);
  });

  test('allows clients to use their namespaces in every region with a replica', () => {
    const statements = statementsOf(strong.template, 'Client');
    const ask = (region: string, key: string) =>
      isAllowed(statements, {
        action: 'dynamodb:UpdateItem',
        resource: `arn:<AWS::Partition>:dynamodb:${region}:<AWS::AccountId>:table/${table()}`,
        context: { 'dynamodb:LeadingKeys': [key] },
      });
    expect(ask('us-east-1', 'photos#lock#door')).toBe(true);
    expect(ask('us-east-2', 'photos#lock#door')).toBe(true);
    expect(ask('us-east-1', 'music#lock#door')).toBe(false);
    expect(ask('eu-west-1', 'photos#lock#door')).toBe(false);
  });

  test('allows scans only for the sweep, which writes only its cursor', () => {
    const ask = (role: string, action: string, key?: string) =>
      isAllowed(statementsOf(strong.template, role), {
        action: `dynamodb:${action}`,
        resource: `<${only(strong.template, 'AWS::DynamoDB::GlobalTable').id}.Arn>`,
        context: key === undefined ? {} : { 'dynamodb:LeadingKeys': [key] },
      });
    expect(ask('Client', 'Scan')).toBe(false);
    expect(ask('HoldfastGarbageSweep', 'Scan')).toBe(true);
    expect(ask('HoldfastGarbageSweep', 'DeleteItem', 'photos#lock#door')).toBe(true);
    const actions = { put: 'PutItem', update: 'UpdateItem', delete: 'DeleteItem' };
    for (const { kind } of [claimRun('', 0, { budgetMs: 0 }), noteProgress('', { run: 1 })]) {
      expect(ask('HoldfastGarbageSweep', actions[kind], '#garbage')).toBe(true);
    }
    expect(ask('HoldfastGarbageSweep', 'UpdateItem', 'photos#lock#door')).toBe(false);
    expect(ask('HoldfastGarbageSweep', 'PutItem', 'photos#lock#door')).toBe(false);
    expect(ask('Client', 'UpdateItem', '#garbage')).toBe(false);
  });

  const table = () => `<${only(strong.template, 'AWS::DynamoDB::GlobalTable').id}>`;
});

describe('the regions of a table', () => {
  test.each<readonly [OtherRegions]>([
    [{ replicas: ['us-east-1', 'eu-west-3'] }],
    [{ replicas: ['us-east-1'], witness: 'us-east-2' }],
  ])('can be %j', (regions) => {
    expect(() => checkRegions(regions, 'us-west-2')).not.toThrow();
  });

  test.each<readonly [OtherRegions]>([
    [{ replicas: ['us-east-1'] }],
    [{ replicas: [], witness: 'us-east-1' }],
    [{ replicas: ['us-east-1', 'us-east-1'] }],
    [{ replicas: ['us-east-1', 'us-west-2'] }],
    [{ replicas: ['us-east-1', 'us-east-2'], witness: 'eu-west-1' }],
  ])('cannot be %j', (regions) => {
    expect(() => checkRegions(regions, 'us-west-2')).toThrow(`got ${JSON.stringify(regions)}`);
  });

  test('need a stack with an explicit region', async () => {
    await expect(synthesize({ props: { multiRegion: REGIONS } })).rejects.toThrow(
      'set the region of the stack',
    );
  });
});

describe('the deployed code in several regions', () => {
  const dynoxide = ENGINES.find(({ name }) => name === 'dynoxide');
  if (dynoxide === undefined) throw new Error('dynoxide is one of the engines');
  const running = useEngine(dynoxide);

  test('deletes expired rows', async (context) => {
    if (dynoxide.unavailable !== undefined) context.skip(dynoxide.unavailable);
    const nowSeconds = Math.floor(Date.now() / 1_000);
    const old = { pk: 'photos#lock#old', sk: 'lock', ttl: nowSeconds - 7_200 };
    const live = { pk: 'photos#lock#live', sk: 'lock', ttl: nowSeconds + 7_200 };
    const left = await runGarbageSweep(strong, running().client ?? {}, [old, live]);
    expect(left).toEqual([live]);
  });
});
