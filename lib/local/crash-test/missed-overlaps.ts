/** Finds an event that a test has never overlapped with another invocation, although it seems to. */
export class MissedOverlaps {
  /** For each event that has been a rival, whether it has been in time at least once. */
  readonly #hasOverlapped = new Map<string, boolean>();

  /** @param rivalsInTime by each rival's title, whether its first request came during the pause */
  add(rivalsInTime: ReadonlyMap<string, boolean>): void {
    for (const [title, isInTime] of rivalsInTime) {
      if (!this.#hasOverlapped.get(title)) this.#hasOverlapped.set(title, isInTime);
    }
  }

  describe(): string | undefined {
    const [title] = [...this.#hasOverlapped].find(([, hasOverlapped]) => !hasOverlapped) ?? [];
    if (title === undefined) return undefined;
    return (
      `${title} never overlapped with another invocation, because it takes too ` +
      'long before its first request to DynamoDB. Shorten that time in the test.'
    );
  }
}
