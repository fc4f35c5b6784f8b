interface Units {
  readonly readUnits: number;
  readonly writeUnits: number;
}

/**
 * Returns the minutes that an average of the table's usage covers: those from the first use on,
 * because a new table didn't exist before. Runs in Node and in the console's page.
 */
export function sinceFirstUse<Minute extends Units>(usage: readonly Minute[]): readonly Minute[] {
  const first = usage.findIndex(({ readUnits, writeUnits }) => readUnits + writeUnits > 0);
  return first === -1 ? usage : usage.slice(first);
}
