import type { Attributes } from '../attribute.ts';
import type { Parsed } from './expression.ts';
import { InvalidRequest } from './invalid-request.ts';

/** Refuses placeholders that are undefined or unused. */
export function checkPlaceholders(
  given: {
    readonly names?: Readonly<Record<string, string>> | undefined;
    readonly values?: Attributes | undefined;
  },
  ...texts: readonly (Pick<Parsed<unknown>, 'names' | 'values'> | undefined)[]
): void {
  const { names = {}, values = {} } = given;
  for (const text of texts) {
    if (text === undefined) continue;
    for (const name of text.names) {
      if (names[name] !== undefined) continue;
      throw new InvalidRequest(
        'An expression attribute name used in the document path is not defined; ' +
          `attribute name: ${name}`,
      );
    }
    for (const value of text.values) {
      if (values[value] !== undefined) continue;
      throw new InvalidRequest(
        'An expression attribute value used in expression is not defined; ' +
          `attribute value: ${value}`,
      );
    }
  }
  for (const name in names) {
    if (texts.some((text) => text?.names.has(name))) continue;
    throw new InvalidRequest(
      `Value provided in ExpressionAttributeNames unused in expressions: keys: {${name}}`,
    );
  }
  for (const value in values) {
    if (texts.some((text) => text?.values.has(value))) continue;
    throw new InvalidRequest(
      `Value provided in ExpressionAttributeValues unused in expressions: keys: {${value}}`,
    );
  }
}
