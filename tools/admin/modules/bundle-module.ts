import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'esbuild';
import { RESOLVER_SOURCE } from './resolver-source.ts';
import { type Esbuild, isTypeScript } from './typescript.ts';

type Format = 'esm' | 'cjs';

const JAVASCRIPT = /\.[cm]?js$/;
const INSTALLED_CODE = /[\\/]node_modules[\\/].*\.([cm]?js|node)$/;
const USES_LOCATION = /__dirname|__filename|import\.meta/;

/** Bundles a TypeScript module in memory. */
export async function bundleModule(
  esbuild: Esbuild,
  file: string,
  format: Format,
): Promise<string> {
  const require = `(await import('node:module')).createRequire(${JSON.stringify(file)})`;
  const { outputFiles } = await esbuild.build({
    entryPoints: [file],
    write: false,
    bundle: true,
    platform: 'node',
    format,
    target: `node${process.versions.node}`,
    // Turns off the condition `module`, whose files only a bundler can load.
    conditions: [],
    // CommonJS gets installed packages by their paths, which `import()` doesn't take on Windows.
    supported: { 'dynamic-import': format === 'esm' },
    plugins: [sourcesFirst(), externalPackages(format), ownLocations()],
    banner: { js: format === 'esm' ? `const require = ${require};` : '' },
    footer: { js: RESOLVER_SOURCE },
    // Nothing is written. The map's paths begin at this file's folder.
    outfile: `${file}.js`,
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
  });
  const textOf = (ending: string) => outputFiles.find(({ path }) => path.endsWith(ending))?.text;
  return `${textOf('.js')}${formatSourceMap(textOf('.js.map') ?? '', file)}`;
}

/** Makes the paths absolute, because a bundle in memory has no place that they could start from. */
function formatSourceMap(json: string, file: string): string {
  const map: { readonly sources: readonly string[] } = JSON.parse(json);
  const sources = map.sources.map((source) => new URL(source, pathToFileURL(file)));
  const encoded = Buffer.from(JSON.stringify({ ...map, sources })).toString('base64');
  // In two parts, or tools would take this line for the map of this file.
  return `//# ${'sourceMappingURL'}=data:application/json;base64,${encoded}`;
}

/** As for `tsc`, `./limits.js` means `limits.ts`, even beside the output of an earlier build. */
function sourcesFirst(): Plugin {
  return {
    name: 'sources first',
    setup(build) {
      build.onResolve({ filter: JAVASCRIPT }, async (request) => {
        const { kind, importer, resolveDir, pluginData: isOwnRequest } = request;
        if (isOwnRequest || !isTypeScript(importer)) return undefined;
        const options = { kind, importer, resolveDir, pluginData: true };
        const { path } = await build.resolve(request.path, options);
        if (!JAVASCRIPT.test(path) || INSTALLED_CODE.test(path)) return undefined;
        const source = ['ts', 'tsx'].map((ending) => path.replace(/js$/, ending)).find(existsSync);
        // A source may import the hand-written JavaScript of its own name.
        return source === undefined || source === importer ? undefined : { path: source };
      });
    },
  };
}

/**
 * Leaves installed packages to Node, by their full paths. Path aliases and linked workspaces are
 * bundled, because Node can't resolve the former, and the latter may be TypeScript.
 */
function externalPackages(format: Format): Plugin {
  return {
    name: 'external packages',
    setup(build) {
      build.onResolve({ filter: /^[^./]/ }, async (request) => {
        const { kind, importer, resolveDir, pluginData: isOwnRequest } = request;
        if (isOwnRequest || kind === 'entry-point') return undefined;
        const options = { kind, importer, resolveDir, pluginData: true };
        const { path } = await build.resolve(request.path, options);
        if (!INSTALLED_CODE.test(path)) return undefined;
        const isRequired = format === 'cjs' || kind.startsWith('require');
        return { path: isRequired ? path : pathToFileURL(path).href, external: true };
      });
    },
  };
}

/** Gives each bundled file its own `__dirname` and `import.meta`, to find the files beside it. */
function ownLocations(): Plugin {
  return {
    name: 'own locations',
    setup(build) {
      build.initialOptions.define = {
        __dirname: '__holdfastLocation.dirname',
        __filename: '__holdfastLocation.filename',
        'import.meta': '__holdfastLocation',
      };
      build.onLoad({ filter: /\.[cm]?[jt]sx?$/ }, async ({ path }) => {
        const source = await readFile(path, 'utf8');
        if (!USES_LOCATION.test(source)) return undefined;
        const location = { dirname: dirname(path), filename: path, url: pathToFileURL(path) };
        const resolve = '(specifier) => __holdfastResolve(specifier, __holdfastLocation)';
        // Without a line break, so that errors name the right line.
        const declaration = `const __holdfastLocation = { ...${JSON.stringify(location)}, resolve: ${resolve} };`;
        return { contents: declaration + source.replace(/^#!.*/, ''), loader: 'default' };
      });
    },
  };
}
