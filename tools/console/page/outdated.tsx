import { useEffect } from 'preact/hooks';
import { duration } from '../../admin/format/text.ts';
import { useTime } from './time.ts';

/** Data on the page whose next request is unanswered. Times are on the table's clock. */
export interface Delay {
  /** Time at which the data was read. */
  readonly asOf: number;
  /** Time of the first request without an answer. */
  readonly askedAt: number;
}

/** A shorter wait is an ordinary request. */
const PATIENCE_MS = 4_000;

const delays = new Set<Delay>();

/** Tells {@link Outdated} of a component's delay, for as long as it lasts. */
export function useDelay(asOf: number | undefined, askedAt: number | undefined): void {
  useEffect(() => {
    if (asOf === undefined || askedAt === undefined) return undefined;
    const delay = { asOf, askedAt };
    delays.add(delay);
    return () => void delays.delete(delay);
  }, [asOf, askedAt]);
}

/** Says on every view that it shows old data. */
export function Outdated() {
  const age = useTime((now) => {
    const late = [...delays].filter(({ askedAt }) => now - askedAt > PATIENCE_MS);
    if (late.length === 0) return undefined;
    return duration(now - Math.min(...late.map(({ asOf }) => asOf)));
  });
  if (age === undefined) return null;
  return (
    <p class="outdated">
      <strong role="alert">This page is out of date.</strong> Its data is {age} old.
    </p>
  );
}
