import { RemovalPolicy, Stack } from 'aws-cdk-lib';
import {
  AttributeType,
  Billing,
  type ITableV2,
  MultiRegionConsistency,
  StreamViewType,
  type TableAttributesV2,
  TableV2,
} from 'aws-cdk-lib/aws-dynamodb';
import { EventBus, type IEventBus } from 'aws-cdk-lib/aws-events';
import { Grant, type IGrantable, type PolicyStatement } from 'aws-cdk-lib/aws-iam';
import type { IFunction } from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import type { PatternOptions } from '../functions/index.ts';
import { DEFAULT_SENTINEL_SECONDS, VARIABLE } from '../functions/settings.ts';
import { DEFAULT_TOPIC_ROOT } from '../lib/integrations/mqtt/topic.ts';
import { DEFAULT_NAMESPACE } from '../lib/runtime/options.ts';
import { PARTITION_KEY, SORT_KEY, TTL_ATTRIBUTE } from '../lib/table/schema.ts';
import { checkKnown } from '../lib/util/option-checks.ts';
import { Alarms } from './alarms.ts';
import { Dashboard } from './dashboard.ts';
import { currentProps, type DeprecatedProps } from './deprecated.ts';
import { FanOut } from './fan-out.ts';
import { GarbageSweep } from './garbage-sweep.ts';
import {
  type Access,
  grantKey,
  grantTopics,
  type NamespaceProps,
  operatorStatement,
  tableStatement,
  withDefaultNamespace,
} from './grants.ts';
import {
  type Connectable,
  type ConnectOptions,
  checkPartsProps,
  checkTableProps,
  type FanOutSettings,
  type HoldfastProps,
  type OtherRegions,
  type PartsProps,
} from './props.ts';
import { checkRegions } from './regions.ts';
import { RolloutGuard } from './rollout-guard.ts';
import { Sentinel } from './sentinel.ts';
import { createSubscription, type Subscription } from './subscription.ts';

/** A second connection would overwrite the environment, and move the function to other locks. */
const CONNECTIONS = new WeakMap<Connectable, string>();

/**
 * Creates the DynamoDB table that Holdfast needs, and grants your programs access to it. The table
 * costs nothing while it is idle. Functions, alarms and a dashboard are optional.
 *
 * @example
 * ```ts
 * const coordination = new Holdfast(this, 'Coordination');
 * coordination.connect(ordersFunction);
 * coordination.grantClient(service.taskRole, { namespaces: ['photos'] });
 * ```
 */
export class Holdfast extends Construct {
  /** The table. Pass its name to your programs. */
  readonly table: ITableV2;
  /** Event bus on which changes are announced. `undefined` without `fanOut`. */
  readonly eventBus: IEventBus | undefined;
  /** Function that announces changes. `undefined` if it is off. */
  readonly fanOut: FanOut | undefined;
  /** Function that removes dead members from groups without followers. `undefined` if it is off. */
  readonly sentinel: Sentinel | undefined;
  /**
   * Function that aborts rollouts when an alarm goes off. `undefined` without `guardedRollouts`.
   */
  readonly rolloutGuard: RolloutGuard | undefined;
  /** Function that deletes expired rows. `undefined` in a single region, where DynamoDB does it. */
  readonly garbageSweep: GarbageSweep | undefined;
  readonly #alarms: Alarms | undefined;
  readonly #topicRoot: string | undefined;
  readonly #replicas: readonly string[];

  /**
   * Uses an existing table, such as one that was restored from a backup.
   *
   * @param table attributes of the table; `fanOut` needs its `tableStreamArn`
   * @param parts functions, alarms and dashboard to create
   * @throws Error if a property is invalid
   */
  static fromTable(
    scope: Construct,
    id: string,
    table: TableAttributesV2,
    parts: PartsProps = {},
  ): Holdfast {
    return new Holdfast(scope, id, parts, table);
  }

  /**
   * @param existing use {@link fromTable} instead
   * @throws Error if a property is invalid
   */
  constructor(
    scope: Construct,
    id: string,
    given: HoldfastProps | DeprecatedProps = {},
    existing?: TableAttributesV2,
  ) {
    super(scope, id);
    const props = currentProps(this, given);
    checkTableProps(props, existing !== undefined);
    checkPartsProps(props);
    const { multiRegion, maxReadUnits, maxWriteUnits } = props;
    if (multiRegion !== undefined) checkRegions(multiRegion, Stack.of(this).region);
    this.#replicas = multiRegion?.replicas ?? [];
    const table =
      existing === undefined
        ? createTable(this, props)
        : TableV2.fromTableAttributes(this, 'Table', existing);
    this.table = table;
    const { logRetention, tracing = false, fanOut = false, sentinel = false } = props;
    const common = { table, logRetention, tracing };
    if (sentinel !== false) {
      const { intervalSeconds = DEFAULT_SENTINEL_SECONDS } = sentinel === true ? {} : sentinel;
      this.sentinel = new Sentinel(this, 'Sentinel', { ...common, intervalSeconds });
    }
    if (fanOut !== false) {
      const settings: FanOutSettings = fanOut === true ? {} : fanOut;
      const eventBus = settings.eventBus ?? new EventBus(this, 'Bus');
      this.eventBus = eventBus as IEventBus;
      const sentinelQueue = this.sentinel?.queue;
      this.fanOut = new FanOut(this, 'FanOut', { ...common, ...settings, eventBus, sentinelQueue });
      this.#topicRoot = settings.push && (settings.push.topicRoot ?? DEFAULT_TOPIC_ROOT);
    }
    if (multiRegion !== undefined) {
      const limits = { maxReadUnits, maxWriteUnits };
      this.garbageSweep = new GarbageSweep(this, 'GarbageSweep', { ...common, ...limits });
    }
    const { guardedRollouts: guarded = [], alarms = false, dashboard = false } = props;
    if (guarded.length > 0) {
      this.rolloutGuard = new RolloutGuard(this, 'RolloutGuard', { ...common, guarded });
    }
    const topic = typeof alarms === 'object' ? alarms.topic : undefined;
    if (alarms !== false) this.#alarms = new Alarms(this, 'Alarms', { parts: this, topic });
    const all = this.#alarms?.all ?? [];
    if (dashboard) new Dashboard(this, 'Dashboard', { parts: this, alarms: all });
  }

  /**
   * Grants a function access to one namespace, and sets `HOLDFAST_TABLE` and `HOLDFAST_NAMESPACE`,
   * so that `new Holdfast()` in its code needs no arguments.
   *
   * @throws Error if the function is already connected to another table or namespace
   */
  connect(handler: Connectable, options: ConnectOptions = {}): Grant {
    checkKnown(options, ['namespace', 'readOnly']);
    if (typeof handler?.addEnvironment !== 'function') {
      throw new Error('connect needs a function of this app: for anything else, use grantClient');
    }
    const { namespace = DEFAULT_NAMESPACE, readOnly = false } = options;
    const connection = `namespace '${namespace}' of ${this.node.path}`;
    const earlier = CONNECTIONS.get(handler) ?? connection;
    if (earlier !== connection) {
      throw new Error(`the function is already connected to ${earlier}: add more with grantClient`);
    }
    const scope = { namespaces: [namespace] };
    const grant = readOnly ? this.grantReader(handler, scope) : this.grantClient(handler, scope);
    CONNECTIONS.set(handler, connection);
    handler.addEnvironment(VARIABLE.table, this.table.tableName);
    handler.addEnvironment(VARIABLE.namespace, namespace);
    return grant;
  }

  /**
   * Invokes a function with change events: all of them, or those that match `options`. Events that
   * it misses or fails on go to a dead-letter queue. To let it read the table, {@link connect} it.
   *
   * @throws Error without the option `fanOut`
   */
  subscribe(handler: IFunction, options: PatternOptions = {}): Subscription {
    if (this.eventBus === undefined) throw new Error('subscribe needs events: set fanOut: true');
    return createSubscription(handler, this.eventBus, options, this.#alarms);
  }

  /**
   * Lets a program use everything in the given namespaces: locks, configurations, groups and so on.
   * It gets no access to other namespaces.
   *
   * @param namespaces by default, the namespace `default`
   */
  grantClient(grantee: IGrantable, namespaces?: Partial<NamespaceProps>): Grant {
    const statement = tableStatement(this.#tableArns(), 'write', withDefaultNamespace(namespaces));
    return this.#grant(grantee, 'write', statement);
  }

  /** Like {@link grantClient}, but allows no writes. */
  grantReader(grantee: IGrantable, namespaces?: Partial<NamespaceProps>): Grant {
    const statement = tableStatement(this.#tableArns(), 'read', withDefaultNamespace(namespaces));
    return this.#grant(grantee, 'read', statement);
  }

  /** Gives people and tools that operate the table access to all namespaces and to its settings. */
  grantOperator(grantee: IGrantable): Grant {
    // CloudWatch has no permission for a single table. It tells what the table uses and costs.
    const usage = { actions: ['cloudwatch:GetMetricData'], resourceArns: ['*'] };
    return this.#grant(grantee, 'write', operatorStatement(this.#tableArns())).combine(
      Grant.addToPrincipal({ grantee, ...usage }),
    );
  }

  /**
   * Lets a program receive hints about changes in the given namespaces, with `MqttHints`. Its MQTT
   * client id must start with the topic root and `-`, as that of `MqttHints` does.
   *
   * @throws Error without the option `push`
   */
  grantPush(grantee: IGrantable, namespaces?: Partial<NamespaceProps>): void {
    if (this.#topicRoot === undefined) throw new Error('push is off: set fanOut.push.endpoint');
    grantTopics(this, grantee, this.#topicRoot, withDefaultNamespace(namespaces));
  }

  /** Includes the replicas, because each program uses the nearest one. */
  #tableArns(): string[] {
    const { tableArn, tableName } = this.table;
    const ofReplica = (region: string) =>
      Stack.of(this).formatArn({
        service: 'dynamodb',
        resource: 'table',
        resourceName: tableName,
        region,
      });
    return [tableArn, ...this.#replicas.map(ofReplica)];
  }

  #grant(grantee: IGrantable, access: Access, statement: PolicyStatement): Grant {
    grantKey(this.table, grantee, access);
    const { actions, resources, conditions } = statement;
    return Grant.addToPrincipal({ grantee, actions, resourceArns: resources, conditions });
  }
}

function createTable(scope: Construct, props: HoldfastProps): ITableV2 {
  const { pointInTimeRecoveryDays: days = 35, maxReadUnits, maxWriteUnits, multiRegion } = props;
  const table = new TableV2(scope, 'Table', {
    ...(props.tableName !== undefined && { tableName: props.tableName }),
    partitionKey: { name: PARTITION_KEY, type: AttributeType.STRING },
    sortKey: { name: SORT_KEY, type: AttributeType.STRING },
    ...(multiRegion === undefined
      ? { timeToLiveAttribute: TTL_ATTRIBUTE }
      : stronglyIn(multiRegion)),
    // Costs nothing until it is read, and lets you add functions later without changing the table.
    dynamoStream: StreamViewType.NEW_AND_OLD_IMAGES,
    billing: Billing.onDemand({
      ...(maxReadUnits !== undefined && { maxReadRequestUnits: maxReadUnits }),
      ...(maxWriteUnits !== undefined && { maxWriteRequestUnits: maxWriteUnits }),
    }),
    deletionProtection: props.deletionProtection ?? true,
    removalPolicy: props.removalPolicy ?? RemovalPolicy.RETAIN,
    pointInTimeRecoverySpecification: {
      pointInTimeRecoveryEnabled: days !== false,
      ...(days !== false && { recoveryPeriodInDays: days }),
    },
  });
  // With `exactOptionalPropertyTypes`, CDK's own classes don't match its interfaces.
  return table as ITableV2;
}

/** Must not be combined with a time to live: CDK accepts that, but CloudFormation refuses it. */
function stronglyIn({ replicas, witness }: OtherRegions) {
  return {
    multiRegionConsistency: MultiRegionConsistency.STRONG,
    replicas: replicas.map((region) => ({ region })),
    ...(witness !== undefined && { witnessRegion: witness }),
  };
}
