/** Reads the declarations of a built package as a user's compiler does. */
import { readFileSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ts } from 'ts-morph';

/** What the compiler knows in a program that imports only one entry point. */
export interface EntryPoint {
  /** Such as `holdfast/config`. */
  readonly name: string;
  readonly checker: ts.TypeChecker;
  readonly exports: ReadonlyMap<string, ts.Symbol>;
  /** Exports of all entry points that this one loads, including its own. */
  readonly nameable: ReadonlySet<ts.Symbol>;
}

/**
 * Leaves out the declarations of other packages, whose parsing would take most of the time.
 *
 * @param edit changes the text of each file, for negative controls
 */
export function readEntryPoints(
  packageFolder: string,
  edit = (text: string) => text,
): EntryPoint[] {
  const folder = realpathSync(packageFolder);
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const entries = Object.entries<{ types?: string }>(exports).flatMap(([path, { types }]) =>
    types === undefined ? [] : { name: path.replace('.', 'holdfast'), file: join(folder, types) },
  );
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };
  const parsed = new Map<string, ts.SourceFile>();
  const host = ts.createCompilerHost(options);
  host.getSourceFile = (file, version) => {
    if (!parsed.has(file) && resolve(file).startsWith(join(folder, 'dist'))) {
      parsed.set(file, ts.createSourceFile(file, edit(readFileSync(file, 'utf8')), version));
    }
    return parsed.get(file);
  };
  return entries.map(({ name, file }) => {
    const program = ts.createProgram([file], options, host);
    const checker = program.getTypeChecker();
    const exportsOf = (path: string) => {
      const source = program.getSourceFile(path);
      const module = source && checker.getSymbolAtLocation(source);
      const symbols = module ? checker.getExportsOfModule(module) : [];
      return new Map(symbols.map((symbol) => [symbol.name, followAlias(checker, symbol)]));
    };
    const nameable = new Set(entries.flatMap((entry) => [...exportsOf(entry.file).values()]));
    return { name, checker, exports: exportsOf(file), nameable };
  });
}

/** Lists the types that public signatures name, and that a program's declarations can't. */
export function findUnexportedTypes({ checker, exports, nameable }: EntryPoint): string[] {
  const reached = new Set(exports.values());
  const missing = new Set<string>();
  function visit(node: ts.Node, owner: ts.Symbol): void {
    if (hasTag(node, 'internal')) return;
    ts.forEachChild(node, (child) => visit(child, owner));
    const name = typeNameOf(node);
    const alias = name && checker.getSymbolAtLocation(name);
    const symbol = alias && followAlias(checker, alias);
    const declaration = symbol?.declarations?.[0];
    if (!symbol || !declaration || ts.isTypeParameterDeclaration(declaration)) return;
    reached.add(symbol);
    // The compiler never has to name a base type. It writes out an alias that no file exports,
    // unless the alias is recursive.
    const isBase = ts.isExpressionWithTypeArguments(node);
    const isLocalAlias = ts.isTypeAliasDeclaration(declaration) && !declaration.modifiers;
    if (isBase || (isLocalAlias && symbol !== owner)) return;
    if (!nameable.has(symbol)) missing.add(symbol.name);
  }
  for (const symbol of reached) for (const node of symbol.declarations ?? []) visit(node, symbol);
  return [...missing];
}

/** Lists the members of all exported types, also inherited and static ones, and each overload. */
export function listMembers({ checker, exports }: EntryPoint) {
  return [...exports].flatMap(([owner, symbol]) => {
    const types = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)];
    const declarations = types.flatMap((type) => [
      ...type.getProperties().flatMap((member) => member.declarations ?? []),
      ...type.getConstructSignatures().flatMap(({ declaration }) => declaration ?? []),
    ]);
    return declarations.map((node) => ({
      path: `${owner}.${ts.getNameOfDeclaration(node)?.getText() ?? 'constructor'}`,
      isHidden: hasTag(node, 'internal') || hasTag(node, 'deprecated'),
    }));
  });
}

export function hasTag(node: ts.Node, name: string): boolean {
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === name);
}

function typeNameOf(node: ts.Node): ts.Node | undefined {
  if (ts.isTypeReferenceNode(node)) return node.typeName;
  if (ts.isImportTypeNode(node)) return node.qualifier;
  return ts.isExpressionWithTypeArguments(node) ? node.expression : undefined;
}

function followAlias(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}
