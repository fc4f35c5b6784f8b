import type { Finding, SourceFile } from './source.ts';
import { isProduct } from './source.ts';

/** Entries of the package in package.json. */
export interface Entries {
  readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
}

/** Source files of the package's entries: `./dist/lib/index.js` is built from `lib/index.ts`. */
export function entrySources({ exports }: Entries): string[] {
  return Object.values(exports)
    .map((target) => (typeof target === 'string' ? target : target.default))
    .filter((path) => /\.m?js$/.test(path))
    .map((path) => path.replace(/^(\.\/)?dist\//, '').replace(/\.m?js$/, '.ts'));
}

/** Finds library files that no entry reaches, and entries without a source. */
export function checkDeadFiles(
  files: readonly SourceFile[],
  entries: readonly string[],
): Finding[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  const reached = new Set<string>();
  const waiting = [...entries];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (reached.has(path)) continue;
    reached.add(path);
    for (const { target } of byPath.get(path)?.imports ?? []) {
      if (target !== undefined) waiting.push(target);
    }
  }
  const dead = files.filter(({ path }) => isProduct(path) && !reached.has(path));
  const missing = entries.filter((entry) => !byPath.has(entry));
  return [
    ...dead.map(({ path }) => `${path}:1 is reached from no entry of the package`),
    ...missing.map((entry) => `package.json:1 offers ${entry}, which does not exist`),
  ];
}
