import { Comment } from 'typedoc';

/** @import { DeclarationReflection, SignatureReflection } from 'typedoc' */

/**
 * Puts the ordinary overload first, and hides parameters that take nothing. The source
 * has its special cases first, because the compiler takes the first overload that fits.
 *
 * @param {DeclarationReflection} symbol a function, a method, or a constructor
 */
export function tidySignatures(symbol) {
  const signatures = symbol.signatures ?? [];
  const withExample = signatures.filter(({ comment }) => comment?.getTag('@example'));
  const others = signatures.filter((signature) => !withExample.includes(signature));
  // The comment of a special case says only what differs.
  others.sort((a, b) => summaryLength(b) - summaryLength(a));
  symbol.signatures = [...withExample.reverse(), ...others];
  for (const signature of signatures) {
    signature.parameters = (signature.parameters ?? []).filter(
      ({ type }) => type?.type !== 'tuple' || type.elements.length > 0,
    );
  }
}

/** @param {SignatureReflection} signature */
function summaryLength({ comment }) {
  return Comment.combineDisplayParts(comment?.summary).length;
}
