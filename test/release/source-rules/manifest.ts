import type { Finding } from './source.ts';

type Versions = Readonly<Record<string, string>>;

/** The checked parts of package.json. */
export interface Manifest {
  readonly exports?: Readonly<Record<string, string | { readonly default: string }>>;
  readonly dependencies?: Versions;
  readonly devDependencies?: Versions;
  readonly optionalDependencies?: Versions;
  readonly peerDependencies?: Versions;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

/** The checked parts of package-lock.json. */
export interface Lock {
  readonly packages: Readonly<
    Record<
      string,
      {
        readonly resolved?: string;
        /** A folder of this repository, which `resolved` names. */
        readonly link?: boolean;
        readonly optionalDependencies?: Versions;
      }
    >
  >;
}

/** A version, which may follow the real name of an alias. */
const EXACT = /^(npm:.+@)?\d+\.\d+\.\d+(-[\w.]+)?$/;

/** The only peer that every user must install. */
const REQUIRED_PEER = '@aws-sdk/client-dynamodb';

/** Source files of the package's entries: `./dist/lib/index.js` is built from `lib/index.ts`. */
export function listEntrySources({ exports = {} }: Manifest): string[] {
  return Object.values(exports)
    .flatMap((target) => (typeof target === 'string' ? [] : target.default))
    .map((path) => path.replace('./dist/', '').replace(/\.js$/, '.ts'));
}

/** Checks that there are no run-time dependencies, versions are exact, and peers are optional. */
export function checkManifest(manifest: Manifest): Finding[] {
  const installed = { ...manifest.dependencies, ...manifest.optionalDependencies };
  const optional = manifest.peerDependenciesMeta ?? {};
  return [
    ...Object.keys(installed).map(
      (name) => `package.json:1 makes every user install ${name}: a peer at most`,
    ),
    ...Object.entries(manifest.devDependencies ?? {})
      .filter(([, version]) => !EXACT.test(version))
      .map(([name, version]) => `package.json:1 ${name} ${version} is not an exact version`),
    ...Object.keys(manifest.peerDependencies ?? {})
      .filter((name) => name !== REQUIRED_PEER && optional[name]?.optional !== true)
      .map((name) => `package.json:1 peer ${name} is not optional`),
    // npm refuses to install beside a version outside the range, even of an optional peer.
    ...Object.entries(manifest.peerDependencies ?? {})
      .filter(([name, range]) => name !== REQUIRED_PEER && range !== '*')
      .map(
        ([name]) => `package.json:1 peer ${name} can block an install: check it when it is used`,
      ),
  ];
}

/**
 * Checks that there are no registry addresses, so any mirror can be used, and that the packages
 * of all platforms are there. npm leaves out those that a mirror lacks, and then `npm ci` fails.
 */
export function checkLock({ packages }: Lock): Finding[] {
  const offered = Object.values(packages).flatMap(({ optionalDependencies }) =>
    Object.keys(optionalDependencies ?? {}),
  );
  const absent = offered.filter(
    (name) => !Object.keys(packages).some((path) => path.endsWith(`node_modules/${name}`)),
  );
  return [
    ...Object.entries(packages)
      .filter(([, { resolved, link }]) => resolved !== undefined && link !== true)
      .map(([path]) => `package-lock.json:1 ${path} has an address: remove its "resolved"`),
    ...absent.map((name) => `package-lock.json:1 ${name} is missing: npm ci will refuse`),
  ];
}
