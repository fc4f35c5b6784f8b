/**
 * Plays the steps for temporary stages on a model of what each tool sends to CloudFormation. The
 * model of the Serverless Framework follows `serverless package` and the source of version 3.40.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Edit } from './load.ts';
import { expectUnchanged, section } from './passage.ts';
import { Text } from './procedures/text.ts';

type Values = Readonly<Record<string, string>>;

interface Template {
  readonly Parameters?: Readonly<Record<string, { readonly Default: string }>>;
  readonly Conditions?: Readonly<Record<string, { readonly 'Fn::Equals': readonly unknown[] }>>;
}

const SERVERLESS = section(
  'docs/provisioning.md#Temporary stages',
  `
These steps let \`serverless remove\` delete the table of a temporary stage, with its data. All stages share \`serverless.yml\`, so the
deploy command decides which stage is temporary.

1. In \`serverless.yml\`, replace the \`resources\` line with the following. Keep any resources of your own as further entries of the list.

   \`\`\`yaml
   configValidationMode: warn # the framework's schema has no conditional DeletionPolicy
   resources:
     - \${file(node_modules/holdfast/templates/table.json)}
     - Parameters: { Preview: { Default: "\${param:preview, 'false'}" } }
   \`\`\`

2. Pass the \`preview\` parameter each time that you deploy a temporary stage:

   \`\`\`sh
   serverless deploy --stage pr-42 --param preview=true
   \`\`\`

3. Deploy **every other stage without that parameter**, so that it keeps its table and the table's deletion protection:

   \`\`\`sh
   serverless deploy --stage production
   \`\`\`
`,
);

const SAM = section(
  'docs/provisioning.md#Temporary stacks',
  `
With the parameter \`Preview\`, the table has no deletion protection. The table, its data, and the logs of any functions in Holdfast's
template are then deleted with the stack. **Don't write the value \`true\` into a template that production also uses.**

1. Give your own template a \`Preview\` parameter, and pass it to the nested stack beside your other parameters:

   \`\`\`yaml
   Parameters:
     Preview: { Type: String, Default: 'false' }
   Resources:
     Holdfast:
       Type: AWS::CloudFormation::Stack
       Properties:
         TemplateURL: node_modules/holdfast/templates/table.json
         Parameters: { Namespace: photos, Preview: !Ref Preview }
   \`\`\`

2. Set the parameter only when you deploy a temporary stack:

   \`\`\`sh
   sam deploy --stack-name photos-pr-42 --resolve-s3 --s3-prefix photos-pr-42 \\
     --capabilities CAPABILITY_IAM CAPABILITY_AUTO_EXPAND --parameter-overrides Preview=true
   \`\`\`

   **Don't add \`--guided\`**, which saves \`Preview=true\` in \`samconfig.toml\` for every stack, including production. If that file
   names a bucket, leave out \`--resolve-s3\`.

3. When you no longer need the temporary stack, delete it:

   \`\`\`sh
   sam delete --stack-name photos-pr-42 --s3-prefix photos-pr-42
   \`\`\`

**Give each stack its own \`--s3-prefix\`.** \`sam delete\` deletes all files under the prefix, and production needs its files for a rollback.
`,
);

const PROTECT_AGAIN = section(
  'UPGRADING.md#Protect a Serverless stage again',
  `
If your \`serverless.yml\` sets \`Preview\` to \`'true'\` in \`stackParameters\`, **every stage that you deployed with that file has lost its
deletion protection, and \`serverless remove\` would delete its table.** Follow these steps for each stage that must keep its data. Use
that stage's account and Region in each command.

1. Find the table's name, which is the stack output \`TableName\`:

   \`\`\`sh
   serverless info --stage production --verbose
   \`\`\`

2. Check the table. It is protected only if this command prints \`true\`:

   \`\`\`sh
   aws dynamodb describe-table --table-name <TableName> --query Table.DeletionProtectionEnabled --output json
   \`\`\`

3. In \`serverless.yml\`, remove \`Preview\` from \`stackParameters\`. If it stays, it overrides the next step. Also remove the
   \`configValidationMode\` line, because the next step adds it again.
4. Replace the \`resources\` line with [the new lines for temporary stages](docs/provisioning.md#temporary-stages). If the stage uses
   \`restored.json\` after a restore, keep that file instead of \`table.json\`.
5. Deploy the stage, without \`--param preview=true\`. The stage keeps its table and its data:

   \`\`\`sh
   serverless deploy --stage production
   \`\`\`

6. Repeat step 2, which must now print \`true\`.

Follow steps 3 to 5 even if you have turned the protection on by hand, because only a deployment makes the stack retain the table.
Deploying an older \`serverless.yml\`, as in a rollback, removes the protection again.
`,
);

const PROTECTED = { policy: 'Retain', isProtected: true };
const TEMPORARY = { policy: 'Delete', isProtected: false };

describe('stages of the Serverless Framework that share one file', () => {
  const withStackParameter: Edit = {
    find: 'resources:',
    replace: `provider: { stackParameters: [{ ParameterKey: Preview, ParameterValue: 'true' }] }
   resources:`,
  };
  const withValidationMode: Edit = {
    find: 'resources:',
    replace: `configValidationMode: warn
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

  test('are protected again by the upgrade steps, unless a line of the old recipe stays', () => {
    expectUnchanged(PROTECT_AGAIN);
    expect(deploy('production', 'existing', withStackParameter)).toEqual(TEMPORARY);
    expect(() => deploy('production', 'existing', withValidationMode)).toThrow('must be unique');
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
