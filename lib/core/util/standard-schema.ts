import { escapeName } from './escape.ts';
import { stringifyThrown } from './reason.ts';
import { shorten } from './shorten.ts';

/** Characters of all issues in a message. A single issue can list thousands of unknown names. */
const ISSUES_TEXT_MAX = 4_000;

/**
 * A schema of zod, valibot, ArkType or any other library that implements
 * [Standard Schema](https://standardschema.dev) 1.x. Only the members that Holdfast uses are
 * declared, so no dependency is needed.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The members that Standard Schema defines. */
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | PromiseLike<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** Result of validating a value: the schema's output, or the issues that it found. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A single problem that a schema found in a value. */
export interface SchemaIssue {
  /** Description of the problem. */
  readonly message: string;
  /** Location of the problem, from the root of the value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The type that a schema returns. */
export type OutputOf<Schema> =
  Schema extends StandardSchema<infer _Input, infer Output> ? Output : never;

/** The type that a schema accepts. */
export type InputOf<Schema> =
  Schema extends StandardSchema<infer Input, infer _Output> ? Input : never;

/** Each issue as a line of text, such as `limits.uploads: expected a number`. */
export function describeIssues(issues: readonly SchemaIssue[]): readonly string[] {
  return issues.map(({ message, path = [] }) => {
    const where = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
    return where === '' ? message : `${escapeName(where)}: ${message}`;
  });
}

/** The issues as one text for a message. */
export function joinIssues(issues: readonly SchemaIssue[]): string {
  return shorten(describeIssues(issues).join('; '), ISSUES_TEXT_MAX);
}

/** Validates a value. A schema that throws counts as one that found an issue. */
export async function validate<Output>(
  schema: StandardSchema<unknown, Output> | undefined,
  value: unknown,
): Promise<SchemaResult<Output>> {
  if (schema === undefined) return { value: value as Output };
  try {
    return await schema['~standard'].validate(value);
  } catch (error) {
    return { issues: [{ message: `the schema failed: ${stringifyThrown(error)}` }] };
  }
}
