import { Comment, ReflectionKind } from 'typedoc';
import { MarkdownTheme, MarkdownThemeContext } from 'typedoc-plugin-markdown';
import { isOptions, propertiesOf } from './options.mjs';
import { describeImport } from './router.mjs';

/** @import { DeclarationReflection, ParameterReflection, Reflection } from 'typedoc' */
/** @import { MarkdownPageEvent } from 'typedoc-plugin-markdown' */

/** A table that only repeats the names in the signature. */
const BARE_TYPE_PARAMETERS = /^#+ Type Parameters\n\n\| Type Parameter \|\n(\|.*\n)+\n/gm;

/** Lays out the API pages. */
export class ApiTheme extends MarkdownTheme {
  /**
   * @override
   * @param {MarkdownPageEvent<Reflection>} page
   */
  getRenderContext(page) {
    return new Page(this, page, this.application.options);
  }

  /**
   * @override
   * @param {MarkdownPageEvent} page
   */
  render(page) {
    return super.render(page).replace(BARE_TYPE_PARAMETERS, '');
  }
}

class Page extends MarkdownThemeContext {
  /** @type {Set<string>} the call and the table of all options that the page has shown */
  #shownOptions = new Set();

  /** @param {ConstructorParameters<typeof MarkdownThemeContext>} parameters */
  constructor(...parameters) {
    super(...parameters);
    const { parametersTable } = this.partials;
    this.partials.parametersTable = (all) =>
      paragraphs(parametersTable(all), ...all.map((parameter) => this.#options(parameter)));
    this.partials.signatures = (symbol, { headingLevel }) => this.#overloads(symbol, headingLevel);
    this.partials.signatureParameters = (all) => this.#parameters(all);
    // A class names its parents once, and not again for each member.
    this.partials.inheritance = () => '';
    this.templates.reflection = ({ model }) => {
      if (model.kindOf(ReflectionKind.Project)) return paragraphs('# API', this.#index(model));
      return model.kindOf(ReflectionKind.Module) ? this.#import(model) : this.#symbol(model);
    };
  }

  /**
   * An import's page: its purpose, its main symbol, and then links to the rest.
   *
   * @param {DeclarationReflection} module
   */
  #import(module) {
    const { main, others, usedFor } = describeImport(module);
    const purpose = this.helpers.getCommentParts(module.comment?.summary ?? []);
    const guides = `Use it for ${usedFor}.`;
    const rest = (module.children ?? []).filter((symbol) => symbol !== main);
    const links = [...others.map((symbol) => this.#link(symbol)), '[all exports](#all-exports)'];
    return paragraphs(
      `# ${module.name}`,
      purpose,
      purpose.includes('`docs/') ? '' : guides,
      `\`\`\`ts\nimport { ${main.name} } from '${module.name}';\n\`\`\``,
      rest.length === 0 ? '' : `See also: ${links.join(', ')}.`,
      `## ${titleOf(main)}`,
      this.#definition(main, 2),
      rest.length === 0 ? '' : paragraphs('## All exports', this.#index(module)),
    );
  }

  /** @param {DeclarationReflection} symbol */
  #symbol(symbol) {
    const kind = ReflectionKind.singularString(symbol.kind).replace('Alias', 'alias');
    return paragraphs(
      `# ${titleOf(symbol)}`,
      symbol.parent ? `${kind} in ${this.#link(symbol.parent)}` : '',
      this.#definition(symbol, 1),
    );
  }

  /**
   * @param {DeclarationReflection} symbol
   * @param {number} headingLevel of the symbol's title
   */
  #definition(symbol, headingLevel) {
    // On any page, members are at the level that the outline shows.
    return this.partials.member(symbol, { headingLevel: symbol.groups ? 1 : headingLevel });
  }

  /**
   * @param {DeclarationReflection} symbol
   * @param {number} level of the symbol's title
   */
  #overloads({ signatures = [] }, level) {
    const parts = signatures.map((signature, index) =>
      paragraphs(
        index === 0 ? '' : `${'#'.repeat(level + 1)} Overload ${index + 1}`,
        this.partials.signature(signature, { headingLevel: level + (index === 0 ? 1 : 2) }),
      ),
    );
    return paragraphs(...parts);
  }

  /**
   * The parameters in a signature, each on its own line unless they are short.
   *
   * @param {readonly ParameterReflection[]} all
   */
  #parameters(all) {
    const texts = all.map(({ name, type, flags, defaultValue }) => {
      const label = `${flags.isRest ? '...' : ''}${name}${flags.isOptional || defaultValue ? '?' : ''}`;
      return `\`${label}\`: ${this.partials
        .someType(type)
        .replace(/\s+/g, ' ')
        .replace(/^ ?(\\?\| )?/, '')}`;
    });
    const isShort = all.map(({ name, type }) => `${name}: ${type}`).join(', ').length < 50;
    return isShort ? `(${texts.join(', ')})` : `(\n  ${texts.join(',\n  ')}\n)`;
  }

  /**
   * The options of a call, unless the page has shown them for another call or overload.
   *
   * @param {ParameterReflection} parameter
   */
  #options({ name, type, parent }) {
    const properties = isOptions(type) ? propertiesOf(type) : [];
    if (properties.length === 0) return '';
    // Links and the search lead to the page of the type, so this copy has no anchors.
    const table = this.partials.propertiesTable(properties).replace(/<a id="[^"]*"><\/a> /g, '');
    const call = parent?.getFullName() ?? '';
    const isShown = this.#shownOptions.has(call) || this.#shownOptions.has(table);
    this.#shownOptions.add(call).add(table);
    if (isShown) return '';
    return paragraphs(`Properties of \`${name}\`:`, table);
  }

  /**
   * Lists what a module exports, or the modules of the project.
   *
   * @param {DeclarationReflection} container
   */
  #index(container) {
    const tables = (container.groups ?? []).map(({ title, children }) => {
      const rows = children.map((child) => {
        const symbol = child.isReference() ? child.getTargetReflectionDeep() : child;
        return `| ${this.#link(symbol, child.name)} | ${this.#firstSentence(symbol)} |`;
      });
      const heading = title === 'References' ? 'From other imports' : title;
      return paragraphs(
        container.kindOf(ReflectionKind.Project) ? '' : `### ${heading}`,
        ['| Name | Description |', '|---|---|', ...rows].join('\n'),
      );
    });
    return paragraphs(...tables);
  }

  /** @param {Reflection} symbol */
  #firstSentence(symbol) {
    const signature = symbol.isDeclaration() ? symbol.signatures?.[0] : undefined;
    const parts = (signature?.comment ?? symbol.comment)?.summary ?? [];
    const text = Comment.combineDisplayParts(
      parts.map((part) => (part.kind === 'inline-tag' ? code(part.text) : part)),
    );
    const [sentence = ''] = text.replace(/\s+/g, ' ').split(/(?<=\.) /);
    return sentence.replaceAll('|', '\\|');
  }

  /** @param {Reflection} symbol */
  #link(symbol, name = symbol.name) {
    return `[\`${name}\`](${this.urlTo(symbol)})`;
  }
}

/**
 * @param {string} text
 * @returns {{ kind: 'code', text: string }}
 */
function code(text) {
  return { kind: 'code', text: `\`${text}\`` };
}

/** @param {DeclarationReflection} symbol */
function titleOf({ name, kind }) {
  return kind === ReflectionKind.Function ? `${name}()` : name;
}

/** @param {...string} parts */
function paragraphs(...parts) {
  return parts.filter((part) => part !== '').join('\n\n');
}
