import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { tableStatement } from '../../../infra/grants.ts';
import { codeBlocks } from '../../release/package/markdown.ts';
import { only, type StackTemplate } from './stack-runner.ts';

const PAGES = ['docs/operating/provisioning.md', 'templates/README.md'];

/** Checks that the manual steps in the docs match the construct. */
export function describeDocumented(stack: () => StackTemplate): void {
  const blocks = PAGES.flatMap((page) => codeBlocks(readFileSync(page, 'utf8')));
  const block = (content: string) => blocks.find(({ code }) => code.includes(content))?.code ?? '';

  /** Properties of the table that the library needs. */
  const constructed = () => {
    const { Properties } = only(stack(), 'AWS::DynamoDB::GlobalTable');
    const { KeySchema, AttributeDefinitions, TimeToLiveSpecification } = Properties;
    return { KeySchema, AttributeDefinitions, TimeToLiveSpecification };
  };

  describe(PAGES.join(' and '), () => {
    test('has the table as commands', () => {
      const commands = block('aws dynamodb create-table');
      const [TimeToLiveSpecification] = argumentsOf(commands, 'time-to-live-specification');
      expect({
        KeySchema: argumentsOf(commands, 'key-schema'),
        AttributeDefinitions: argumentsOf(commands, 'attribute-definitions'),
        TimeToLiveSpecification: { ...TimeToLiveSpecification, Enabled: true },
      }).toEqual(constructed());
    });

    test("gives SAM's function more than the default memory", () => {
      expect(block('AWS::Serverless::Function')).toContain('MemorySize: 256');
    });

    // Terraform takes every output of a stack for unknown while it plans an update.
    test("keeps Terraform from replacing the policy's attachment", () => {
      const attachment = /"aws_iam_role_policy_attachment"[^}]*\}/.exec(block('module "holdfast"'));
      expect(attachment?.[0]).toMatch(/lifecycle \{\s+ignore_changes = \[policy_arn\]/);
    });

    test('has the policy of a client', () => {
      const { Statement } = JSON.parse(block('"Statement"'));
      const { Resource } = Statement[0];
      const granted = tableStatement([Resource], 'write', { namespaces: ['photos'] });
      expect(Statement).toEqual([granted.toStatementJson()]);
    });
  });
}

/** Parses an option of the AWS command line, such as `Name=a,Type=S Name=b,Type=S`. */
function argumentsOf(command: string, option: string): Record<string, string>[] {
  const [, values = ''] = new RegExp(`--${option}((?: \\w+=\\S+)+)`).exec(command) ?? [];
  return values
    .trim()
    .split(' ')
    .map((value) => Object.fromEntries(value.split(',').map((field) => field.split('='))));
}
