import { Annotations, Stack, Token } from 'aws-cdk-lib';
import type { CfnFunction, IFunction, IVersion } from 'aws-cdk-lib/aws-lambda';
import type { PatternOptions } from '../functions/index.ts';
import { VARIABLE } from '../functions/settings.ts';
import { functionResourceOf } from './function-resource.ts';
import { ANY_NAMESPACE, listGrantedNamespaces } from './granted-namespaces.ts';
import { overridesOf } from './overrides.ts';

/**
 * Adds an info message at synthesis if a subscriber to documents isn't connected. A warning
 * would fail `cdk synth --strict` for a subscriber that only passes its events on.
 */
export function noteUnconnectedSubscriber(subscriber: IFunction, { types }: PatternOptions): void {
  if (types !== undefined && !types.includes('config.changed')) return;
  const handler = functionOf(subscriber);
  const resource = functionResourceOf(handler);
  if (resource === undefined) return;
  // Check during validation, because `connect` may come after `subscribe`.
  handler.node.addValidation({
    validate(): string[] {
      const isGranted = listGrantedNamespaces(subscriber, handler, handler.role).length > 0;
      if (isGranted || namesTable(resource)) return [];
      // The message says nothing about permissions, because the app can grant those in many ways.
      Annotations.of(handler).addInfoV2(
        'holdfast:unconnectedSubscriber',
        'This function gets the events of documents, which carry no values, and its environment ' +
          `has no ${VARIABLE.table}. Pass the function to connect if its code calls ` +
          'new Holdfast() without the option table',
      );
      return [];
    },
  });
}

/**
 * Adds an info message at synthesis if a function that uses one namespace gets the events of all.
 * A warning would fail `cdk synth --strict` for a function that wants them all.
 */
export function noteUnfilteredNamespaces(
  subscriber: IFunction,
  { namespaces }: PatternOptions,
): void {
  if (namespaces !== undefined) return;
  const handler = functionOf(subscriber);
  handler.node.addValidation({
    validate(): string[] {
      const [namespace, ...others] = listGrantedNamespaces(subscriber, handler, handler.role);
      const usesOne = namespace !== undefined && namespace !== ANY_NAMESPACE && others.length === 0;
      if (!usesOne) return [];
      const shown = Token.isUnresolved(namespace) ? 'namespace' : `'${namespace}'`;
      Annotations.of(handler).addInfoV2(
        'holdfast:unfilteredNamespaces',
        'This function is connected to one namespace, but gets the events of all namespaces. ' +
          `To get only its own, pass namespaces: [${shown}] to subscribe`,
      );
      return [];
    },
  });
}

/** An alias or a version has the environment and the role of its function. */
function functionOf(subscriber: IFunction): IFunction {
  return (subscriber as Partial<IVersion>).lambda ?? subscriber;
}

/** True if the app has set the table's variable itself. */
function namesTable(resource: CfnFunction): boolean {
  const environments = [resource.environment, overridesOf(resource).Environment];
  return JSON.stringify(Stack.of(resource).resolve(environments)).includes(`"${VARIABLE.table}"`);
}
