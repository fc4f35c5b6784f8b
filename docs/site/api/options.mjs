/** @import { DeclarationReflection, SomeType } from 'typedoc' */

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
