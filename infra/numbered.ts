/** Makes the id of one of several constructs of a kind. The first has no number. */
export function numbered(id: string, index: number): string {
  return index === 0 ? id : `${id}${index + 1}`;
}
