import { Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { withoutDeprecated } from '../lib/core/util/deprecated.ts';
import type {
  AlarmSettings,
  FanOutSettings,
  HoldfastProps,
  OtherRegions,
  PushSettings,
} from './props.ts';

/** @deprecated Use `AlarmSettings`. */
export type AlarmProps = AlarmSettings;
/** @deprecated Use `PushSettings`. */
export type PushProps = PushSettings;

// These are the properties and defaults of version 0.1.0, so that an upgrade removes no resource.
/**
 * Deprecated properties. Any of them also changes the defaults: the fan-out, the sentinel, alarms
 * and the dashboard are on.
 *
 * @deprecated Use `HoldfastProps`, with settings inside `fanOut` and `multiRegion`.
 */
export interface DeprecatedProps
  extends Omit<HoldfastProps, 'multiRegion' | 'fanOut'>,
    FanOutSettings,
    Partial<Omit<OtherRegions, 'replicaKeyArns'>> {
  readonly multiRegion?: 'strong';
  readonly fanOut?: boolean;
}

const MOVED = ['replicas', 'witness', 'eventBus', 'eventBusName', 'push', 'memberMetadata'];

/** In these sets of three regions, the replicas needn't be named. */
const REGION_SETS = [
  ['us-east-1', 'us-east-2', 'us-west-2'],
  ['ap-northeast-1', 'ap-northeast-2', 'ap-northeast-3'],
];

/** Translates deprecated properties, and returns current ones as they are. */
export function currentProps(
  scope: Construct,
  props: HoldfastProps | DeprecatedProps,
): HoldfastProps {
  if (!isDeprecated(props)) return props;
  const { multiRegion: _, ...kept } = withoutDeprecated(props, ...MOVED);
  const fanOut = fanOutOf(props);
  const multiRegion = regionsOf(Stack.of(scope).region, props);
  const defaults = { sentinel: fanOut !== false, alarms: true, dashboard: true };
  return { ...defaults, ...kept, fanOut, ...(multiRegion && { multiRegion }) };
}

function isDeprecated(props: HoldfastProps | DeprecatedProps): props is DeprecatedProps {
  return props?.multiRegion === 'strong' || MOVED.some((name) => name in Object(props));
}

function fanOutOf(props: DeprecatedProps): FanOutSettings | false {
  const { fanOut = true, eventBus, eventBusName, push, memberMetadata = false } = props;
  if (fanOut !== true) {
    if (!(eventBus || eventBusName || push || memberMetadata)) return fanOut;
    throw new Error(
      'eventBus, eventBusName, push and memberMetadata need the fan-out: move them into fanOut',
    );
  }
  return {
    memberMetadata,
    ...(eventBus && { eventBus }),
    ...(eventBusName !== undefined && { eventBusName }),
    ...(push && { push }),
  };
}

function regionsOf(
  region: string,
  { multiRegion, replicas, witness }: DeprecatedProps,
): OtherRegions | undefined {
  if (multiRegion !== 'strong') {
    if (replicas === undefined && witness === undefined) return multiRegion;
    throw new Error('replicas and witness: move them into multiRegion');
  }
  const set = REGION_SETS.find((regions) => regions.includes(region)) ?? [];
  return {
    replicas: replicas ?? set.filter((other) => other !== region),
    ...(witness !== undefined && { witness }),
  };
}
