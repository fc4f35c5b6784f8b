import { ReflectionKind } from 'typedoc';
import { MemberRouter } from 'typedoc-plugin-markdown';
import { listImports } from '../imports.mjs';

/** @import { DeclarationReflection, PageDefinition, Reflection } from 'typedoc' */

const IMPORTS = listImports();

/** Gives each symbol a page, except an import's main symbol, which is on the import's page. */
export class ApiRouter extends MemberRouter {
  /**
   * @override
   * @param {Reflection} symbol
   * @param {PageDefinition[]} pages
   */
  buildChildPages(symbol, pages) {
    const { parent } = symbol;
    if (!parent?.kindOf(ReflectionKind.Module) || symbol !== describeImport(parent).main) {
      super.buildChildPages(symbol, pages);
      return;
    }
    this.fullUrls.set(symbol, this.getFullUrl(parent));
    this.sluggers.set(symbol, this.getSlugger(parent));
    symbol.traverse((member) => this.buildAnchors(member, symbol));
  }

  /**
   * @override
   * @param {Reflection} symbol
   */
  getIdealBaseName(symbol) {
    if (symbol.kindOf(ReflectionKind.Module)) return symbol.name;
    // The kind keeps `semaphore` and `Semaphore` apart where file names ignore case.
    const kind = ReflectionKind[symbol.kind].replace('Alias', '').toLowerCase();
    return `${symbol.parent?.name}/${kind}-${symbol.name}`;
  }
}

/**
 * What the page of entry points says about a module.
 *
 * @param {Reflection} module
 * @returns {{ main: DeclarationReflection, others: Reflection[], usedFor: string }}
 */
export function describeImport(module) {
  const entry = IMPORTS.find(({ name }) => name === module.name);
  const [main, ...others] = (entry?.mainExports ?? []).map((name) => {
    const symbol = module.getChildByName([name]);
    if (!symbol?.isDeclaration()) throw new Error(`${module.name} doesn't export ${name}.`);
    return symbol;
  });
  if (entry === undefined || main === undefined || main.isReference()) {
    throw new Error(
      `docs/reference/entry-points.md must name an export of ${module.name}'s own first.`,
    );
  }
  return { main, others, usedFor: entry.usedFor };
}
