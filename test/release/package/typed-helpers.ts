/** Programs whose exports have inferred types, which `declaration: true` has to write out. */
import { readFileSync } from 'node:fs';
import { ts } from 'ts-morph';
import { type EntryPoint, hasTag } from './declarations.ts';

/** Right and wrong uses of `typedTable`. The program compiles only if each wrong use is refused. */
export const TYPED_TABLES = readFileSync('test/release/package/typed-tables-program.ts', 'utf8');

/** The same for tables with a schema. */
export const SCHEMA_TABLES = readFileSync('test/release/package/schema-tables-program.ts', 'utf8');

/** Helpers and fakes around a transaction, as users write them. */
export const TRANSACTION_HELPERS = `
  import type { Hold } from 'holdfast';
  import type { Config } from 'holdfast/config';
  import type { Names, Sequence } from 'holdfast/naming';
  import type { Claims } from 'holdfast/recipes';
  import type { Changes, Transaction } from 'holdfast/transaction';

  export const amountsOf = (changes: Changes) => changes.add;
  export const stepsOf = (tx: Transaction) => ({ guard: tx.guard.bind(tx) });

  const seen: unknown[] = [];
  export const fakes: Partial<Transaction>[] = [
    { guard: (hold: object) => void seen.push(hold) },
    { guard: (hold: object) => void seen.push((hold as Hold).guard()) },
    { guard: (...given: unknown[]) => void seen.push(given) },
    { guard: (hold: object, which = { owner: '' }) => void seen.push(hold, which.owner) },
  ];

  export async function joinAll(
    tx: Transaction,
    [numbers, users, claims, limit]: [Sequence, Names, Claims, Config<number>],
  ) {
    const number: number = await tx.next(numbers);
    const owner: string = (await tx.claim(users, 'a', { owner: 'a' })).owner;
    const isNew: boolean = (await tx.claim(claims, { owner, leaseMs: 1_000 })).isNew;
    await tx.releaseName(users, 'a', { owner });
    await tx.releaseClaim(claims, { owner });
    await tx.publish(limit, number);
    // @ts-expect-error
    await tx.publish(limit, owner);
    // @ts-expect-error
    await tx.next(users);
    return isNew;
  }

  export function guardAll(tx: Transaction, hold: Hold, claims: Claims) {
    const parameters: Parameters<Transaction['guard']> = [hold];
    tx.guard(...parameters);
    [hold].forEach(tx.guard, tx);
    tx.guard(claims, { owner: 'a' });
    const ofClaim: Parameters<typeof tx.guard<{ owner: string }>> = [claims, { owner: 'a' }];
    tx.guard(...ofClaim);
    // @ts-expect-error
    tx.guard(claims);
    // @ts-expect-error
    tx.guard(hold, { owner: 'a' });
  }`;

/** Returns a program that wraps each function of an entry point, and reads each public member. */
export function buildHelpers({ name, checker, exports }: EntryPoint): string {
  const helpers = [...exports].flatMap(([exported, symbol]) => {
    if (symbol.flags & ts.SymbolFlags.Function) return `wrap(entry.${exported})`;
    if (!(symbol.flags & ts.SymbolFlags.Type)) return `entry.${exported}`;
    const { typeParameters } = (symbol.declarations?.[0] ?? {}) as Partial<ts.InterfaceDeclaration>;
    const required = typeParameters?.filter((parameter) => !parameter.default) ?? [];
    const typeArguments = required.length > 0 ? `<${required.map(() => 'any')}>` : '';
    const members = checker.getDeclaredTypeOfSymbol(symbol).getProperties().filter(isPublic);
    return members.map((member) => `(it: entry.${exported}${typeArguments}) => it.${member.name}`);
  });
  return [
    `import * as entry from '${name}';`,
    // `exportHold` and `adopt` also take slots, whose class has its home in another entry point.
    name === 'holdfast/recipes' ? "import 'holdfast/naming';" : '',
    'declare function wrap<In extends unknown[], Out>(it: (...all: In) => Out): (...all: In) => Out;',
    ...helpers.map((helper, index) => `export const helper${index} = ${helper};`),
  ].join('\n');
}

function isPublic({ name, declarations = [] }: ts.Symbol): boolean {
  const isHidden = (node: ts.Declaration) =>
    hasTag(node, 'internal') ||
    ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier;
  return /^[a-z]\w*$/i.test(name) && !declarations.some(isHidden);
}
