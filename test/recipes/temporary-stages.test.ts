/**
 * Plays the steps for temporary stages on a model of what each tool sends to CloudFormation. The
 * model of the Serverless Framework follows `serverless package` and the source of version 3.40.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Edit } from './load.ts';
import { Text } from './procedures/text.ts';

type Values = Readonly<Record<string, string>>;

interface Template {
  readonly Parameters?: Readonly<Record<string, { readonly Default: string }>>;
  readonly Conditions?: Readonly<Record<string, { readonly 'Fn::Equals': readonly unknown[] }>>;
}

const SERVERLESS = 'templates/README.md#Temporary stages';

const SAM = 'templates/README.md#Temporary stacks';

const PROTECTED = { policy: 'Retain', isProtected: true };
const TEMPORARY = { policy: 'Delete', isProtected: false };

describe('stages of the Serverless Framework that share one file', () => {
  const withStackParameter: Edit = {
    find: 'resources:',
    replace: `provider: { stackParameters: [{ ParameterKey: Preview, ParameterValue: 'true' }] }
   resources:`,
  };

  function deploy(stage: string, stack: 'new' | 'existing', ...edits: Edit[]) {
    const text = new Text([SERVERLESS], edits);
    const given = valuesIn(text.code(`--stage ${stage}`), '--param');
    const { provider, resources } = parse(text.code('resources:'), (_, value) => {
      if (typeof value !== 'string') return value;
      const [, file] = /^\$\{file\((.+)\)\}$/.exec(value) ?? [];
      if (file !== undefined) return readTemplate(file);
      return value.replace(
        /^\$\{param:(\w+), '(\w+)'\}$/,
        (_all, name, fallback) => given[name] ?? fallback,
      );
    });
    const parameters = Object.fromEntries(
      (provider?.stackParameters ?? []).map((each: Values) => [
        each.ParameterKey,
        each.ParameterValue,
      ]),
    );
    // The framework first creates a stack with only its bucket, and sends the same parameters.
    if (stack === 'new') resolve({}, parameters);
    return protectionOf(resources.reduce(merge), parameters);
  }

  test('lose their table only if they are temporary', () => {
    expect(deploy('pr-42', 'new')).toEqual(TEMPORARY);
    expect(deploy('production', 'existing')).toEqual(PROTECTED);
  });

  test('control: a stack parameter unprotects production, and fails a new stage', () => {
    expect(deploy('production', 'existing', withStackParameter)).toEqual(TEMPORARY);
    expect(() => deploy('pr-42', 'new', withStackParameter)).toThrow('no parameter Preview');
  });
});

describe('stacks of SAM that share one template', () => {
  function deploy(stack: 'temporary' | 'production', ...edits: Edit[]) {
    const text = new Text([SAM], edits);
    const given =
      stack === 'temporary' ? valuesIn(text.code('sam deploy'), '--parameter-overrides') : {};
    const customTags = [{ tag: '!Ref', resolve: (name: string) => ({ Ref: name }) }];
    const { Resources } = resolve(parse(text.code('Resources:'), { customTags }), given);
    const { TemplateURL, Parameters } = Resources.Holdfast.Properties;
    return protectionOf(readTemplate(TemplateURL), Parameters);
  }

  test('lose their table only if they are temporary', () => {
    expect(deploy('temporary')).toEqual(TEMPORARY);
    expect(deploy('production')).toEqual(PROTECTED);
  });

  test('control: a literal value unprotects production', () => {
    expect(deploy('production', { find: '!Ref Preview', replace: "'true'" })).toEqual(TEMPORARY);
  });

  /**
   * Returns the prefix that `sam delete` empties, if a section of `samconfig.toml` has production's
   * bucket and prefix. Without a bucket of its own, the command reads both from the deployed template.
   */
  function emptiedPrefix(configured: 'deploy' | 'global', ...edits: Edit[]) {
    const command = new Text([SAM], edits).code(
      configured === 'global' ? 'sam delete' : 'sam deploy',
    );
    return /--s3-prefix (\S+)/.exec(command)?.[1] ?? 'production';
  }

  test.each(['deploy', 'global'] as const)(
    "spare production's files only with their own prefix, beside the %s settings",
    (configured) => {
      const withoutPrefix = { find: '--s3-prefix photos-pr-42', replace: '' };
      expect(emptiedPrefix(configured)).toBe('photos-pr-42');
      expect(emptiedPrefix(configured, withoutPrefix)).toBe('production');
    },
  );
});

function readTemplate(path: string): Template {
  return JSON.parse(readFileSync(path.replace('node_modules/holdfast/', ''), 'utf8'));
}

function valuesIn(command: string, option: string): Values {
  const pairs = command.matchAll(new RegExp(`${option} (\\w+)=(\\w+)`, 'g'));
  return Object.fromEntries(Array.from(pairs, ([, name, value]) => [name, value]));
}

function merge(earlier: unknown, later: unknown): unknown {
  if (!(earlier instanceof Object && later instanceof Object)) return later;
  const merged: Record<string, unknown> = { ...earlier };
  for (const [key, value] of Object.entries(later)) merged[key] = merge(merged[key], value);
  return merged;
}

/** Fills in a template's parameters and conditions, as CloudFormation does. */
function resolve(template: Template, given: Values) {
  const unknown = Object.keys(given).find((name) => template.Parameters?.[name] === undefined);
  if (unknown !== undefined) throw new Error(`the template has no parameter ${unknown}`);
  const filled: Template = JSON.parse(
    JSON.stringify(template),
    (_, value) => given[value.Ref] ?? template.Parameters?.[value.Ref]?.Default ?? value,
  );
  return JSON.parse(JSON.stringify(filled), (_, value) => {
    const [condition, ifTrue, ifFalse] = value['Fn::If'] ?? [];
    const operands = filled.Conditions?.[condition]?.['Fn::Equals'];
    if (operands === undefined) return value;
    return operands[0] === operands[1] ? ifTrue : ifFalse;
  });
}

function protectionOf(template: Template, given: Values): typeof PROTECTED {
  const { DeletionPolicy, Properties } = resolve(template, given).Resources.Table;
  return { policy: DeletionPolicy, isProtected: Properties.Replicas[0].DeletionProtectionEnabled };
}
