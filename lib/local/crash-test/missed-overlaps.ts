/** Finds an event that a test has never overlapped with another invocation, although it seems to. */
export class MissedOverlaps {
  /** For each event that has been a rival, whether it has been in time at least once. */
  readonly #hasOverlapped = new Map<number, boolean>();

  /** @param rivalsInTime for each rival's event, whether its first request came during the pause */
  add(rivalsInTime: ReadonlyMap<number, boolean>): void {
    for (const [index, isInTime] of rivalsInTime) {
      if (!this.#hasOverlapped.get(index)) this.#hasOverlapped.set(index, isInTime);
    }
  }

  describe(): string | undefined {
    const [index] = [...this.#hasOverlapped].find(([, hasOverlapped]) => !hasOverlapped) ?? [];
    if (index === undefined) return undefined;
    return (
      `events[${index}] never overlapped with another invocation, because it takes too ` +
      'long before its first request to DynamoDB. Shorten that time in the test.'
    );
  }
}
