import { join } from 'node:path';
import { Application, ReflectionKind } from 'typedoc';
import { listImports, ROOT } from '../imports.mjs';
import { ApiRouter } from './router.mjs';
import { tidySignatures } from './signatures.mjs';
import { ApiTheme } from './theme.mjs';

/** @import { TypeDocOptions } from 'typedoc' */
/** @import { PluginOptions } from 'typedoc-plugin-markdown' */

/** @type {TypeDocOptions & PluginOptions} */
const OPTIONS = {
  name: 'API',
  tsconfig: join(ROOT, 'docs/site/tsconfig.json'),
  out: join(ROOT, 'docs/api'),
  plugin: ['typedoc-plugin-markdown'],
  readme: 'none',
  excludeInternal: true,
  excludePrivate: true,
  excludeExternals: true,
  disableSources: true,
  // A default is often a sentence, and no code.
  jsDocCompatibility: { defaultTag: false },
  // The manual's own links and the compiler's checks have tests of their own.
  validation: false,
  skipErrorChecking: true,
  logLevel: 'Warn',
  entryFileName: 'index',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  router: 'api',
  theme: 'api',
  groupOrder: ['Functions', 'Classes', 'Constructors', 'Properties', 'Accessors', 'Methods', '*'],
  useCodeBlocks: true,
  expandParameters: true,
  expandObjects: true,
  indexFormat: 'table',
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  propertiesFormat: 'table',
  tableColumnSettings: {
    hideDefaults: true,
    hideModifiers: true,
    hideInherited: true,
    hideOverrides: true,
  },
};

/**
 * Writes `docs/api/` from the doc comments of everything that programs can import.
 *
 * @returns {Promise<void>}
 */
export async function writeApi() {
  // A symbol is described in the first module that exports it.
  const imports = listImports();
  const entryPoints = imports.map(({ source }) => join(ROOT, source));
  const app = await Application.bootstrapWithPlugins({ ...OPTIONS, entryPoints });
  app.renderer.defineRouter('api', ApiRouter);
  app.renderer.defineTheme('api', ApiTheme);
  const project = await app.convert();
  if (project === undefined) throw new Error('The sources can not be read.');
  // Users know a module by what they import, and not by its file.
  for (const module of project.children ?? []) {
    const file = project.getSymbolIdFromReflection(module)?.packagePath;
    module.name = imports.find(({ source }) => source === file)?.name ?? module.name;
  }
  const order = imports.map(({ name }) => name);
  project.groups?.[0]?.children.sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  const callable = ReflectionKind.FunctionOrMethod | ReflectionKind.Constructor;
  for (const symbol of project.getReflectionsByKind(callable)) {
    if (symbol.isDeclaration()) tidySignatures(symbol);
  }
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error('The API pages can not be written.');
}
