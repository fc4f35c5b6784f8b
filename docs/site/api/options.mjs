/** @import { DeclarationReflection, SomeType } from 'typedoc' */

/**
 * Whether a type is, or includes, a named type of options.
 *
 * @param {SomeType | undefined} type
 * @returns {boolean}
 */
export function isOptions(type) {
  if (type?.type === 'union' || type?.type === 'intersection') return type.types.some(isOptions);
  return type?.type === 'reference' && /(Options|Props)$/.test(type.name);
}

/**
 * The properties that a parameter of this type can have.
 *
 * @param {SomeType | undefined} type
 * @returns {DeclarationReflection[]}
 */
export function propertiesOf(type) {
  switch (type?.type) {
    case 'reflection':
      return type.declaration.children ?? [];
    case 'reference': {
      const target = type.reflection;
      if (!target?.isDeclaration()) return [];
      return target.children ?? propertiesOf(target.type);
    }
    case 'union':
    case 'intersection': {
      const all = type.types.flatMap(propertiesOf);
      // An overload narrows an option by repeating its name, without the comment.
      return all.filter((property) => property === all.find(({ name }) => name === property.name));
    }
    default:
      return [];
  }
}
