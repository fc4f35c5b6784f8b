import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Project, ts } from 'ts-morph';

/** Entry points whose functions don't work through an instance, so the contract is not theirs. */
const WITHOUT_INSTANCE = ['./testing', './local', './functions', './infra', './mqtt'];

/** What the types say about a function or a method. */
export interface PublishedCall {
  /** Returns a promise or an asynchronous iterable. */
  readonly isAsynchronous: boolean;
  /** The names of the optional fields of its parameters. */
  readonly options: ReadonlySet<string>;
  /** The position of its parameter `options`, and the name of one of that parameter's fields. */
  readonly sample: { readonly position: number; readonly option: string } | undefined;
}

/** Lists every function and method of the published types. A method is named after its declarer. */
export function publishedCalls(): Map<string, PublishedCall> {
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
  const project = new Project({
    compilerOptions: { strict: true, module: ts.ModuleKind.NodeNext, types: [] },
  });
  const files = Object.entries<{ types?: string }>(exports).flatMap(([entry, { types }]) =>
    types === undefined || WITHOUT_INSTANCE.includes(entry)
      ? []
      : [project.addSourceFileAtPath(types.replace(/^\.\/dist\/(.*)\.d\.ts$/, '$1.ts'))],
  );
  const checker = project.getTypeChecker().compilerObject;
  const calls = new Map<string, PublishedCall>();
  const seen = new Set<ts.Symbol | ts.Type>();

  function visitValue(name: string, type: ts.Type): void {
    for (const signature of type.getNonNullableType().getCallSignatures()) {
      if (isHidden(signature)) continue;
      const parameters = signature.parameters.map((each) => checker.getTypeOfSymbol(each));
      const earlier = calls.get(name);
      const options = parameters
        .flatMap((each) => each.getNonNullableType().getProperties())
        // The `signal` of a hold that is passed is no option.
        .filter((each) => each.flags & ts.SymbolFlags.Optional);
      const position = signature.parameters.findIndex((each) => each.name === 'options');
      const [field] = parameters[position]?.getNonNullableType().getProperties() ?? [];
      calls.set(name, {
        isAsynchronous: earlier?.isAsynchronous || isAsynchronous(signature.getReturnType()),
        options: new Set([...(earlier?.options ?? []), ...options.map((each) => each.name)]),
        sample: earlier?.sample ?? (field && { position, option: field.name }),
      });
      visitType(signature.getReturnType());
      // What a callback receives is the program's to call.
      const callbacks = parameters.flatMap((each) => each.getCallSignatures());
      for (const given of callbacks.flatMap((callback) => callback.parameters)) {
        visitType(checker.getTypeOfSymbol(given));
      }
    }
    visitType(type);
  }

  function visitType(type: ts.Type): void {
    if (seen.has(type)) return;
    seen.add(type);
    if (type.isUnionOrIntersection()) for (const part of type.types) visitType(part);
    if (!(type.flags & ts.TypeFlags.Object)) return;
    for (const content of (type as ts.TypeReference).typeArguments ?? []) {
      if (!isOwn(type.symbol)) visitType(content);
    }
    for (const member of type.getProperties()) {
      const [declaration] = member.declarations ?? [];
      const declared = (declaration as { symbol?: ts.Symbol } | undefined)?.symbol;
      if (!isOwn(member) || declared === undefined || seen.has(declared)) continue;
      seen.add(declared);
      // Private members, and symbols such as `asyncDispose`, which stand for another call.
      if (/[#@]/.test(member.name) || isInternal(member)) continue;
      // Only a transaction calls these. They are declared so that `tx` accepts their feature.
      if (member.name === 'transactionSteps') continue;
      const name = `${ownerOf(declaration as ts.Node)}.${member.name}`;
      visitValue(name, checker.getTypeOfSymbol(member));
    }
  }

  for (const exported of files.flatMap((file) => file.getExportSymbols())) {
    const symbol = (exported.getAliasedSymbol() ?? exported).compilerSymbol;
    if (symbol.flags & ts.SymbolFlags.Class) visitType(checker.getDeclaredTypeOfSymbol(symbol));
    else if (symbol.flags & ts.SymbolFlags.Value) {
      visitValue(exported.getName(), checker.getTypeOfSymbol(symbol));
    }
  }
  return calls;
}

function isAsynchronous(type: ts.Type): boolean {
  if (type.isUnionOrIntersection()) return type.types.some(isAsynchronous);
  return /^(Promise|AsyncIterable(Iterator)?|AsyncGenerator)$/.test(type.symbol?.name ?? '');
}

function isOwn(symbol: ts.Symbol | undefined): boolean {
  return symbol?.declarations?.[0]?.getSourceFile().fileName.startsWith(resolve('lib')) === true;
}

function isInternal(member: ts.Symbol): boolean {
  return member.getJsDocTags().some(({ name }) => name === 'internal');
}

function isHidden(declared: ts.Signature): boolean {
  return declared.getJsDocTags().some(({ name }) => name === 'internal');
}

function ownerOf({ parent }: ts.Node): string {
  return (parent as ts.NamedDeclaration).name?.getText() ?? ownerOf(parent);
}
