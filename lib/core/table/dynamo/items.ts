import type { AttributeValue } from '@aws-sdk/client-dynamodb';
import type { Attributes } from '../attribute.ts';
import type { Statement } from '../engine.ts';

/** The SDK's types differ only in not being `readonly`. */
export function rawOf(attributes: Attributes): Record<string, AttributeValue> {
  return attributes as Record<string, AttributeValue>;
}

/** Returns the item of a response. Transactions show a missing item as an empty one. */
export function shownItem(item: Record<string, AttributeValue> | undefined) {
  const isShown = item !== undefined && Object.keys(item).length > 0;
  return isShown ? (item as Attributes) : undefined;
}

export function placeholders({ names, values }: Pick<Statement, 'names' | 'values'>) {
  return { ExpressionAttributeNames: names, ExpressionAttributeValues: values && rawOf(values) };
}
