import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Project, ts } from 'ts-morph';

/** Deep enough for a field of an option of a method of a class. */
const DEPTH_MAX = 5;

/** One for all packages, because parsing the declarations of their peers takes most of the time. */
const project = new Project({
  compilerOptions: { strict: true, module: ts.ModuleKind.NodeNext, types: [] },
});

/**
 * Lists everything that a program can name in a built package: exports, members, parameters,
 * options, fields of results and string literals such as error codes. For example:
 * `./config Config.publish(1).note`. Types that are exported are listed under their own names.
 *
 * @param wanted follows these paths and no others, through exported types too
 */
export function apiSurface(folder: string, wanted?: ReadonlySet<string>) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const entries = Object.entries<{ types?: string }>(exports).flatMap(([entry, { types }]) =>
    types === undefined ? [] : [{ entry, file: project.addSourceFileAtPath(join(folder, types)) }],
  );
  const exported = entries.flatMap(({ entry, file }) =>
    file.getExportSymbols().map((symbol) => ({
      path: `${entry} ${symbol.getName()}`,
      symbol: (symbol.getAliasedSymbol() ?? symbol).compilerSymbol,
    })),
  );
  const checker = project.getTypeChecker().compilerObject;
  const symbols = new Set(exported.map(({ symbol }) => symbol));
  const isOwn = (node: ts.Node | undefined) =>
    node === undefined || node.getSourceFile().fileName.startsWith(join(folder, 'dist'));
  const paths = new Set<string>();
  /** Paths of the exports, members and signatures that a program may use: true if deprecated. */
  const marks = new Map<string, boolean>();
  const noteMark = (path: string, declared: ts.Symbol | ts.Signature) =>
    marks.set(path, marks.get(path) === true || isDeprecated(declared));
  /** Paths of the exported types that a program can build, and of the members that it must give them. */
  const [objects, required] = [new Set<string>(), new Set<string>()];

  function visit(path: string, type: ts.Type, depth: number): void {
    if (wanted !== undefined && !wanted.has(path)) return;
    paths.add(path);
    const isListedElsewhere = depth > 0 && symbols.has(type.aliasSymbol ?? type.symbol);
    if (depth > DEPTH_MAX || (wanted === undefined && isListedElsewhere)) return;
    if (type.isStringLiteral()) paths.add(`${path} = '${type.value}'`);
    if (type.isUnionOrIntersection()) for (const part of type.types) visit(path, part, depth);
    if (!(type.flags & ts.TypeFlags.Object)) return;
    const declaration = type.symbol?.declarations?.[0];
    if (declaration && !isOwn(declaration) && !ts.isMappedTypeNode(declaration)) {
      // A promise, an array or the like: only its content is ours.
      const [content] = (type as ts.TypeReference).typeArguments ?? [];
      if (content !== undefined) visit(`${path}<>`, content, depth + 1);
      return;
    }
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      // Fakes have no other way to make an error, so its constructor counts although it is internal.
      const isUsable = !isInternal(signature) || path.endsWith('Error');
      if (isUsable) noteMark(`${path}(${signature.parameters.map(({ name }) => name)})`, signature);
      if (isInternal(signature)) continue;
      for (const [index, parameter] of signature.parameters.entries()) {
        visit(`${path}(${index})`, checker.getTypeOfSymbol(parameter), depth + 1);
      }
      visit(`${path}()`, signature.getReturnType(), depth + 1);
    }
    const isBuildable = depth === 0 && !isMadeByLibrary(type);
    if (isBuildable) objects.add(path);
    for (const member of type.getProperties()) {
      if (/#|^prototype$/.test(member.name) || !isOwn(member.declarations?.[0])) continue;
      if (isInternal(member)) continue;
      const name = member.name.replace(/^__(@\w+)@\d+$/, '$1');
      if (isBuildable && !(member.flags & ts.SymbolFlags.Optional)) required.add(`${path}.${name}`);
      noteMark(`${path}.${name}`, member);
      visit(`${path}.${name}`, checker.getTypeOfSymbol(member), depth + 1);
    }
  }

  for (const { path, symbol } of exported) {
    noteMark(path, symbol);
    if (symbol.flags & ts.SymbolFlags.Type) visit(path, checker.getDeclaredTypeOfSymbol(symbol), 0);
    if (symbol.flags & ts.SymbolFlags.Value) visit(path, checker.getTypeOfSymbol(symbol), 0);
  }
  // Each package that stayed in the project would keep 18 MB of the worker's limited heap.
  for (const { fileName } of project.getProgram().compilerObject.getSourceFiles().filter(isOwn)) {
    project.getSourceFileOrThrow(fileName).forget();
  }
  return { paths, objects, required, marks };
}

/**
 * True for a class, and for a type that inherits the `grant` of a hold, such as `SharedHold`. A
 * program can't make a grant, so its fake of such a type needs a cast, which survives new members.
 */
function isMadeByLibrary(type: ts.Type): boolean {
  const grant = type.getProperty('grant');
  return Boolean(type.symbol?.flags & ts.SymbolFlags.Class || (grant && isInternal(grant)));
}

function isInternal(declared: ts.Symbol | ts.Signature): boolean {
  return declared.getJsDocTags().some(({ name }) => name === 'internal');
}

function isDeprecated(declared: ts.Symbol | ts.Signature): boolean {
  return declared.getJsDocTags().some(({ name }) => name === 'deprecated');
}

/**
 * Lists what a newer package lacks of an older one's surface, without the parts of each. Also lists
 * the members that it newly requires: a program that builds such an object no longer compiles.
 * And it lists what is newly deprecated, which fails the lint rule `no-deprecated`.
 */
export function findBreaks(folder: string, older: ReturnType<typeof apiSurface>) {
  const newer = apiSurface(folder, older.paths);
  const removed = [...older.paths].filter((path) => !newer.paths.has(path));
  const isPartOf = (path: string, whole: string) =>
    path.startsWith(whole) && /^[.(< ]/.test(path.slice(whole.length));
  return {
    removed: removed.filter((path) => !removed.some((whole) => isPartOf(path, whole))),
    deprecated: [...newer.marks.keys()].filter(
      (path) => newer.marks.get(path) && older.marks.get(path) === false,
    ),
    required: [...newer.required].filter(
      (path) =>
        !older.required.has(path) && older.objects.has(path.slice(0, path.lastIndexOf('.'))),
    ),
  };
}
