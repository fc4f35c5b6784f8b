import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { type ParseResult, parseSync } from 'rolldown/utils';
import { type Node, walk } from './walk.ts';

/** A parsed source file. Rules get these instead of reading files. */
export interface SourceFile {
  /** Path relative to the repository, with forward slashes. */
  readonly path: string;
  readonly text: string;
  readonly program: Node;
  readonly comments: ParseResult['comments'];
  readonly exports: ParseResult['module']['staticExports'];
  readonly imports: readonly Import[];
}

export interface Import {
  /** Specifier as in the source. */
  readonly specifier: string;
  /** File of a relative specifier, as a {@link SourceFile.path}. */
  readonly target: string | undefined;
  /** True if the import only exists at compile time. */
  readonly typeOnly: boolean;
  /** True for a type that is written as `import('./file.ts').Type`. */
  readonly isInlineType?: boolean;
  /** Imported names. `*` stands for all, `default` for the default export. */
  readonly names: readonly string[];
  readonly start: number;
}

/** Violation of a rule, as a line with a path that terminals make clickable. */
export type Finding = string;

const FOLDERS = ['lib', 'tools', 'test', 'bench', 'examples', 'functions', 'infra', 'scripts'];
const PROGRAM = /\.(tsx?|mts|mjs)$/;
/** The keyword before a parenthesis or a comment. */
const MAY_IMPORT_INLINE = /\bimport\s*[(/]/;

/** Reads all source files of the repository. */
export function readRepository(): SourceFile[] {
  return listPrograms().map((path) => parseSource(path, readFileSync(path, 'utf8')));
}

/** Lists the paths of all source files of the repository. */
export function listPrograms(): string[] {
  const paths = FOLDERS.filter((folder) => existsSync(folder)).flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) =>
      posix.join(folder, file.replaceAll('\\', '/')),
    ),
  );
  return paths
    .filter((path) => PROGRAM.test(path) && !/\/(node_modules|cdk\.out)\//.test(path))
    .sort();
}

export function parseSource(path: string, text: string): SourceFile {
  const parsed = parseSync(path, text);
  const { module, comments } = parsed;
  // The parser builds the syntax tree on demand. That takes most of the time, and few files need it.
  const treeOf = () => parsed.program as unknown as Node;
  const inlineTypes = MAY_IMPORT_INLINE.test(text) ? typeImports(treeOf()) : [];
  const imports = [...staticImports(module), ...dynamicImports(module, text), ...inlineTypes];
  return {
    path,
    text,
    get program() {
      return treeOf();
    },
    comments,
    exports: module.staticExports,
    imports: imports.map((found) => ({ ...found, target: targetOf(path, found.specifier) })),
  };
}

/** Parses texts by path, for tests of the rules. */
export function sources(texts: Readonly<Record<string, string>>): SourceFile[] {
  return Object.entries(texts).map(([path, text]) => parseSource(path, text));
}

export function finding(file: SourceFile, offset: number, message: string): Finding {
  return `${file.path}:${lineAt(file.text, offset)} ${message}`;
}

/** The line of an offset, counted from 1. */
function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

type Unresolved = Omit<Import, 'target'>;

function staticImports(module: ParseResult['module']): Unresolved[] {
  const imported = module.staticImports.map(({ moduleRequest, entries, start }) => ({
    specifier: moduleRequest.value,
    typeOnly: entries.length > 0 && entries.every((entry) => entry.isType),
    names: entries.map(({ importName: { kind, name } }) =>
      kind === 'NamespaceObject' ? '*' : (name ?? 'default'),
    ),
    start,
  }));
  const reexported = module.staticExports.flatMap(({ entries, start }) =>
    entries.flatMap(({ moduleRequest, importName, isType }) =>
      moduleRequest === null
        ? []
        : {
            specifier: moduleRequest.value,
            typeOnly: isType,
            names: [importName.name ?? '*'],
            start,
          },
    ),
  );
  return [...imported, ...reexported];
}

function dynamicImports(module: ParseResult['module'], text: string): Unresolved[] {
  return module.dynamicImports.flatMap(({ start, moduleRequest }) => {
    const specifier = text.slice(moduleRequest.start, moduleRequest.end);
    // Computed paths are files of the user.
    if (!/^['"`]/.test(specifier)) return [];
    const names = ['*'];
    return { specifier: specifier.replace(/^['"`]|['"`]$/g, ''), typeOnly: false, names, start };
  });
}

/** Finds `import('./x.ts').Type`, which is not in the parser's list of imports. */
function typeImports(program: Node): Unresolved[] {
  const found: Unresolved[] = [];
  walk(program, (node) => {
    if (node.type !== 'TSImportType') return 'into';
    const { value } = node.source as { value: string };
    found.push({
      specifier: value,
      typeOnly: true,
      isInlineType: true,
      names: ['*'],
      start: node.start,
    });
    return 'into';
  });
  return found;
}

function targetOf(path: string, specifier: string): string | undefined {
  return specifier.startsWith('.') ? posix.join(posix.dirname(path), specifier) : undefined;
}

/** True for a file of the library or of the tools in its package. */
export function isProduct(path: string): boolean {
  return /^(lib|tools)\/(?!verify-aws\/)/.test(path);
}
