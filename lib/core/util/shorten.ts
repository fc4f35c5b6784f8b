/** Cuts a text for a message to `lengthMax` characters, and marks the cut. */
export function shorten(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  // Don't leave half of a surrogate pair.
  return `${text.slice(0, lengthMax).replace(/\p{Cs}$/u, '')}…`;
}
