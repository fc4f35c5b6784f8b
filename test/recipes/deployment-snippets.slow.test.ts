/** Checks the snippets for deployment tools that the builds don't install. */
import { readFileSync } from 'node:fs';
import { Project } from 'ts-morph';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks } from '../release/package/markdown.ts';

function snippet(has: string): string {
  const blocks = codeBlocks(readFileSync('templates/README.md', 'utf8'));
  const block = blocks.find(({ code }) => code.includes(has));
  if (block === undefined) throw new Error(`no block of templates/README.md has ${has}`);
  return block.code;
}

describe('the snippet for SAM', () => {
  const customTags = [{ tag: '!GetAtt', resolve: (path: string) => path }];
  const template = parse(snippet('AWS::Serverless::Function'), { customTags });

  test("names the transform, without which CloudFormation doesn't know its function", () => {
    expect(template.Transform).toBe('AWS::Serverless-2016-10-31');
  });

  test("lets its function wait for a crashed holder's lock, which the default of 3 s doesn't", () => {
    const takeoverSeconds = 20;
    expect(template.Resources.Worker.Properties.Timeout ?? 3).toBeGreaterThan(takeoverSeconds);
  });
});

describe('the snippet for SST', () => {
  const { Outputs } = JSON.parse(readFileSync('templates/table.json', 'utf8'));
  /** A model of SST's types, whose `policies` takes the output of a list, but no list of outputs. */
  const TYPES = `
    interface Output<Value> { apply<Next>(change: (value: Value) => Next): Output<Next> }
    type Input<Value> = Value | Output<Value>;
    declare module 'node:fs' { function readFileSync(path: string, encoding: 'utf8'): string }
    declare namespace aws.cloudformation {
      class Stack {
        constructor(name: string, options: object);
        outputs: Record<'${Object.keys(Outputs).join("' | '")}', Output<string>>;
      }
    }
    declare namespace sst.aws {
      class Function {
        constructor(name: string, options: {
          handler: string;
          environment: Record<string, Input<string>>;
          policies: Input<string[]>;
        });
      }
    }`;

  function errorsOf(code: string): string {
    const compilerOptions = { strict: true, lib: ['lib.es2022.d.ts'] };
    const project = new Project({ useInMemoryFileSystem: true, compilerOptions });
    project.createSourceFile('sst.d.ts', TYPES);
    const file = project.createSourceFile('sst.config.ts', `async function run() {\n${code}}`);
    return project.formatDiagnosticsWithColorAndContext(file.getPreEmitDiagnostics());
  }

  test('compiles', () => {
    expect(errorsOf(snippet('sst.aws.Function'))).toBe('');
  });

  test('control: does not compile with a list of outputs', () => {
    const list = 'policies: [holdfast.outputs.ClientPolicyArn],';
    expect(errorsOf(snippet('sst.aws.Function').replace(/policies: .*/, list))).toContain(
      "'Output<string>' is not assignable to type 'string'",
    );
  });
});
