import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { App, Stack, Validations } from 'aws-cdk-lib';
import type { TableAttributesV2 } from 'aws-cdk-lib/aws-dynamodb';
import { AwsSolutionsChecks } from 'cdk-nag';
import { HANDLERS_CONTEXT } from '../../../infra/handlers.ts';
import { Holdfast, type HoldfastProps } from '../../../infra/index.ts';
import { bundleOf } from '../../integration/functions/load-handler.ts';
import { functionOf, type StackTemplate } from './stack-runner.ts';

/** A synthesized stack with the construct. */
export interface Synthesized {
  readonly template: StackTemplate;
  /** Returns the path of a function's code, as it would be uploaded. */
  readonly handlerPathOf: (part: string) => string;
}

export interface SynthesizeOptions {
  readonly props?: HoldfastProps | ((stack: Stack) => HoldfastProps);
  /** An existing table. @default a new one */
  readonly table?: TableAttributesV2 | ((stack: Stack) => TableAttributesV2);
  readonly extend?: (holdfast: Holdfast, stack: Stack) => void;
  /** @default the region of the deployment */
  readonly region?: string;
  /** Applies the rules of AWS Solutions. */
  readonly nag?: boolean;
  /** Applies the CDK's own rules. */
  readonly defaultRules?: boolean;
}

const folders: string[] = [];

/** Synthesizes a stack offline. @throws if the construct, the CDK or a rule objects */
export async function synthesize(options: SynthesizeOptions = {}): Promise<Synthesized> {
  const { props = {}, table, extend, region, nag = false, defaultRules = false } = options;
  const outdir = mkdtempSync(join(tmpdir(), 'holdfast-infra-'));
  folders.push(outdir);
  const handlers = dirname(dirname(await bundleOf('fanout')));
  const strict = { '@aws-cdk/core:validateAgainstDefaultRules': defaultRules };
  const app = new App({ outdir, context: { [HANDLERS_CONTEXT]: handlers, ...strict } });
  const stack = new Stack(app, 'Test', region === undefined ? {} : { env: { region } });
  const given = typeof props === 'function' ? props(stack) : props;
  const holdfast =
    table === undefined
      ? new Holdfast(stack, 'Holdfast', given)
      : Holdfast.fromTable(
          stack,
          'Holdfast',
          typeof table === 'function' ? table(stack) : table,
          given,
        );
  extend?.(holdfast, stack);
  if (nag) Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
  // The CDK's own rules take seconds, so apply them only once.
  process.env.CDK_VALIDATION = `${defaultRules}`;
  app.synth();
  const read = (name: string) => JSON.parse(readFileSync(join(outdir, name), 'utf8'));
  const template = read('Test.template.json') as StackTemplate;
  const assets = Object.values(read('Test.assets.json').files) as Asset[];
  return {
    template,
    handlerPathOf: (part) => {
      const key = functionOf(template, part).Properties.Code.S3Key;
      const asset = assets.find(({ destinations }) =>
        Object.values(destinations).some(({ objectKey }) => objectKey === key),
      );
      return join(outdir, asset?.source.path ?? '', 'handler.mjs');
    },
  };
}

/** A file to upload, as listed in the assembly. */
interface Asset {
  readonly source: { readonly path: string };
  readonly destinations: Readonly<Record<string, { readonly objectKey: string }>>;
}

export function removeOutputs(): void {
  for (const folder of folders) rmSync(folder, { recursive: true });
}
