/**
 * Finds values that are valid, but probably not what their author meant. Each function returns the
 * words that follow the value in a warning, or `undefined`.
 */

const QUOTE = 'put it in quotes to keep it as text';

/** Digits around an `e`, as in some short commit ids. */
const ID = /^\d+e\d+$/i;
const POWER_OF_TEN = /^[1-9]e\d\d?$/i;
/** `2.10` is another version than `2.1`, whereas `2.0` is the same as `2`. */
const TRAILING_ZERO = /^\d+\.\d*[1-9]0+$/;
const HALF = /\.50+$/;

/** Checks for text that is read as a number, and loses characters that matter. */
export function explainNumber(
  written: string,
  value: number,
  { key, isYaml }: { readonly key: string; readonly isYaml: boolean },
): string | undefined {
  // A postal code, an AWS account id, or a phone number.
  const losesPrefix = /^(-?0\d|\+0\d|\+\d+$)/.test(written);
  const isId = ID.test(written) && !POWER_OF_TEN.test(written);
  // JSON has no text without quotes, so such a number is most likely a price.
  const mayBeVersion = /version/i.test(key) || (isYaml && !HALF.test(written));
  const isVersion = mayBeVersion && TRAILING_ZERO.test(written);
  if (!losesPrefix && !isId && !isVersion) return undefined;
  return `is read as ${value}: ${QUOTE}, or write ${value}`;
}

/** What readers of YAML 1.1, such as PyYAML, take for something else than text. */
const OLD_TYPES: readonly (readonly [pattern: RegExp, type: string, fix: string])[] = [
  [/^([Yy](es)?|YES|[Oo]n|ON)$/, 'true', 'write true'],
  [/^([Nn]o?|NO|[Oo]ff|OFF)$/, 'false', 'write false'],
  [/^[-+]?(\d[\d_]*(\.[\d_]*)?|0b[01_]+|0x[\da-fA-F_]+)$/, 'a number', 'write plain digits'],
  [/^[-+]?[1-9][\d_]*(:[0-5]?\d)+(\.[\d_]*)?$/, 'a number in base 60', 'write plain digits'],
];

/** Checks YAML text without quotes that other readers don't take for text. */
export function explainText(written: string): string | undefined {
  const [, type, fix] = OLD_TYPES.find(([pattern]) => pattern.test(written)) ?? [];
  return type && `is read as text, but as ${type} by other YAML readers: ${QUOTE}, or ${fix}`;
}

/** Joiners and selectors belong to emoji and to some scripts, but never follow a plain letter. */
const PART_OF_A_SIGN =
  /(?<=\P{ASCII})[\p{Join_Control}\p{Variation_Selector}\u{e0020}-\u{e007f}]|\ufe0f\u20e3/gu;
/** A no-break space at the edge of a key looks like indentation. */
const INVISIBLE = /\p{Default_Ignorable_Code_Point}|^\u00a0|\u00a0$/u;

/** True if a key looks the same without one of its characters. */
export function hasInvisibleCharacter(key: string): boolean {
  return INVISIBLE.test(key.replace(PART_OF_A_SIGN, ''));
}
