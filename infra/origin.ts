/** Keeps the events of several tables on one bus apart. */

import { Stack, Token } from 'aws-cdk-lib';
import type { ITableV2 } from 'aws-cdk-lib/aws-dynamodb';
import type { IEventBus, Rule } from 'aws-cdk-lib/aws-events';
import type { Construct } from 'constructs';
import { eventPattern, type PatternOptions } from '../functions/index.ts';
import { listGrantedNamespaces } from './granted-namespaces.ts';
import { differ } from './location.ts';
import type { Bus } from './props.ts';

/** Buses that the app has passed to a construct. Another construct may have created them. */
const SHARED = new WeakSet<Bus>();
/** What the rules on a bus have to do if the app passes that bus to another construct later. */
const ON_SHARING = new WeakMap<Bus, (() => void)[]>();

/** The sender of the events that a subscription is about. */
export interface Sender {
  readonly table: ITableV2;
  readonly eventBus: IEventBus;
  readonly origin: string;
}

/**
 * Names a construct by its stack and its path there. It is plain text, because a reference to the
 * table would make a cycle with a subscriber in the stack of the bus.
 */
export function originOf(construct: Construct, eventBus: Bus | undefined): string {
  let stack = Stack.of(construct);
  // CloudFormation generates the name of a nested stack.
  while (stack.nestedStackParent !== undefined) stack = stack.nestedStackParent;
  const name = Token.isUnresolved(stack.stackName) ? stack.artifactId : stack.stackName;
  const path = construct.node.scopes.slice(stack.node.scopes.length).map(({ node }) => node.id);
  // Stacks of other accounts, which may send to the same bus, can have the same name.
  const { env } = Object(eventBus) as Partial<IEventBus>;
  const isForeign = differ(env?.account, stack.account);
  return [...(isForeign ? [stack.account] : []), name, ...path].join('/');
}

/** Notes that other tables may send to this bus. */
export function shareBus(eventBus: Bus): void {
  SHARED.add(eventBus);
  for (const filter of ON_SHARING.get(eventBus)?.splice(0) ?? []) filter();
}

export function isShared(eventBus: Bus): boolean {
  return SHARED.has(eventBus);
}

/** On a shared bus, limits a rule without `origins` to the events of its own table. */
export function filterByOrigin(rule: Rule, sender: Sender, options: PatternOptions): void {
  if (options.origins !== undefined) return;
  const { table, eventBus, origin } = sender;
  const filter = () => {
    rule.addEventPattern({ detail: { ...eventPattern({ origins: [origin] }).detail } });
    const problem =
      'other tables may send to this bus, and to these namespaces. Pass subscribe the origin of each ' +
      `construct that the function is to hear, as in origins: ['${origin}'], or origins: 'all'`;
    rule.node.addValidation({ validate: () => (mayMeanOthers(table, options) ? [problem] : []) });
  };
  if (isShared(eventBus)) filter();
  else ON_SHARING.getOrInsert(eventBus, []).push(filter);
}

/** True if the namespaces may be those of other tables, to which the filter would make a rule deaf. */
function mayMeanOthers(table: ITableV2, { namespaces }: PatternOptions): boolean {
  if (namespaces === undefined) return false;
  if (namespaces === 'all' || Token.isUnresolved(namespaces)) return true;
  const [first = '', ...rest] = new Set(namespaces);
  const { own, others } = listGrantedNamespaces(table);
  return rest.length > 0 || (own.length > 0 && !own.includes(first) && others.includes(first));
}
