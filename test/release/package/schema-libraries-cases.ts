/** Compiles every call that takes a schema, with each library and each compiler. */
import { join } from 'node:path';
import { Project, ts } from 'ts-morph-27';
import { describe, expect, it } from 'vitest';
import type { Consumer } from './consumer.ts';

const ZOD = `z.object({ id: z.string(), mode: z.enum(['on', 'off']), size: z.number().default(1) })`;
const VALIBOT = `v.object({
  id: v.string(), mode: v.picklist(['on', 'off']), size: v.optional(v.number(), 1),
})`;
const ARKTYPE = `type({ id: 'string', mode: "'on' | 'off'", size: 'number = 1' })`;

/** The same schema in each library. */
const SCHEMAS = {
  'zod-3': `import { z } from 'zod/v3'; const schema = ${ZOD};`,
  'zod-4': `import { z } from 'zod'; const schema = ${ZOD};`,
  valibot: `import * as v from 'valibot'; const schema = ${VALIBOT};`,
  'arktype-2': `import { type } from 'arktype-2'; const schema = ${ARKTYPE};`,
  'arktype-3': `import { type } from 'arktype'; const schema = ${ARKTYPE};`,
};

/** The marked mistakes show that the types come from the schema, and are not `any`. */
const CALLS = `
import type { Holdfast } from 'holdfast';
import { type ConfigOptions, config } from 'holdfast/config';
import { group } from 'holdfast/group';
import { type Transaction, typedTable } from 'holdfast/transaction';

declare const holdfast: Holdfast;
declare const tx: Transaction;
type Output = { id: string; mode: 'on' | 'off'; size: number };

const plain = config(holdfast, 'a', { schema });
const flags = config(holdfast, 'a', { schema, fallback: { id: '', mode: 'on', size: 1 } });
const options: ConfigOptions<Output> = { schema, pollMs: 100 };
const spread = config(holdfast, 'a', { ...options, schema });
export const documents: Output[] = [plain.current, flags.current, spread.current];
await flags.publish({ id: '', mode: 'on' });
await tx.publish(flags, { id: '', mode: 'on' } as const);
// @ts-expect-error
await flags.publish({ id: '', mode: 'auto' });
// @ts-expect-error
flags.current.sise;
// @ts-expect-error
config(holdfast, 'a', { schema, fallback: { id: '', mode: 'auto', size: 1 } });
// @ts-expect-error
config(holdfast, 'a', { schema, polMs: 100 });

const servers = group(holdfast, 'a', { schema });
await servers.join({ meta: { id: '', mode: 'on', size: 1 } });
// @ts-expect-error
await servers.join({ meta: { id: '', mode: 'auto', size: 1 } });

const items = typedTable('a', { schema }).keyedBy('id');
export const item: Output | undefined = await items.get(tx, { id: '' });
items.put(tx, { id: '', mode: 'on' });
items.update(tx, { id: '' }, { add: { size: 1 } });
// @ts-expect-error
items.put(tx, { id: '', mode: 'auto' });
`;

const FILES = {
  ...Object.fromEntries(
    Object.entries(SCHEMAS).map(([name, schema]) => [`with-${name}.mts`, schema + CALLS]),
  ),
  'with-a-mistake.mts': 'export const size: number = "";',
};

function compileWithTypeScript5({ folder }: Consumer): string[] {
  expect(ts.versionMajorMinor).toMatch(/^5\./);
  const compilerOptions = {
    strict: true,
    skipLibCheck: true,
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2023,
    types: [],
  };
  const project = new Project({ compilerOptions });
  for (const [name, text] of Object.entries(FILES))
    project.createSourceFile(join(folder, name), text, { overwrite: true });
  return project.getPreEmitDiagnostics().map((error) => {
    const place = `${error.getSourceFile()?.getBaseName()}(${error.getLineNumber()})`;
    return `${place}: ${ts.flattenDiagnosticMessageText(error.compilerObject.messageText, ' ')}`;
  });
}

export function describeSchemaLibraries(consumer: () => Consumer): void {
  describe(`takes the schemas of ${Object.keys(SCHEMAS).join(', ')}`, () => {
    const onlyTheControl = [expect.stringMatching(/^with-a-mistake\.mts/)];

    it('under TypeScript 5', () => {
      expect(compileWithTypeScript5(consumer())).toEqual(onlyTheControl);
    });

    it('under TypeScript 7', async () => {
      expect(await consumer().compile(FILES, ['--skipLibCheck'])).toEqual(onlyTheControl);
    });
  });
}
