// Apart from the clock, so that files without input or output can import it.
export const DAY_MS = 86_400_000;
