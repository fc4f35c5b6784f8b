import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import type { Queries } from '../api.ts';
import { type ApiError, query } from './client.ts';
import { useDelay } from './outdated.tsx';
import { startTimer, tableTime } from './time.ts';

/** The last response, and the error if a later request failed. */
export interface Live<Result> {
  readonly data: Result | undefined;
  /** Time of the last response, on the table's clock. */
  readonly at: number;
  readonly failure: ApiError | undefined;
  /** True if the last response was ordered by `refresh(true)`, and not by a poll. */
  readonly isFresh: boolean;
  /** True while a request is pending. */
  readonly isLoading: boolean;
  /** Asks again immediately. */
  readonly refresh: (isFresh?: boolean) => Promise<void>;
}

const AFTER_FAILURE_MS = 3_000;

type Result<Name extends keyof Queries> = Awaited<ReturnType<Queries[Name]>>;

/**
 * Repeats a request while the page is visible.
 *
 * @param pauseMs returns the time until the next request, based on the last response
 */
export function useLive<Name extends keyof Queries>(
  name: Name,
  input: Parameters<Queries[Name]>[0],
  pauseMs: (data: Result<Name>) => number,
): Live<Result<Name>> {
  const [state, setState] =
    useState<Pick<Live<Result<Name>>, 'data' | 'at' | 'failure' | 'isFresh'>>();
  const [askedAt, setAskedAt] = useState<number>();
  const [isLoading, setLoading] = useState(true);
  const cancel = useRef(() => {});
  const key = JSON.stringify(input ?? {});

  const refresh = useCallback(
    async (isFresh = false) => {
      cancel.current();
      let isCurrent = true;
      cancel.current = () => {
        isCurrent = false;
      };
      let nextInMs = AFTER_FAILURE_MS;
      setLoading(true);
      setAskedAt((first) => first ?? tableTime());
      try {
        const data = await query(name, { ...JSON.parse(key), isFresh });
        if (!isCurrent) return;
        setState({ data, at: tableTime(), failure: undefined, isFresh });
        setAskedAt(undefined);
        nextInMs = pauseMs(data);
      } catch (error) {
        if (!isCurrent) return;
        const failure = error as ApiError;
        setState((last) => ({ data: last?.data, at: last?.at ?? 0, failure, isFresh: false }));
        // That a job has been deleted is current news.
        if (failure.code === 'schedule-missing') setAskedAt(undefined);
      }
      setLoading(false);
      cancel.current = startTimer(nextInMs, () => {
        if (document.visibilityState === 'visible') void refresh();
      });
    },
    [key],
  );

  useEffect(() => {
    const follow = () => {
      if (document.visibilityState === 'visible') void refresh();
    };
    follow();
    document.addEventListener('visibilitychange', follow);
    return () => {
      document.removeEventListener('visibilitychange', follow);
      cancel.current();
    };
  }, [refresh]);

  useDelay(state?.data === undefined ? undefined : state.at, askedAt);

  return {
    data: undefined,
    at: 0,
    failure: undefined,
    isFresh: false,
    ...state,
    isLoading,
    refresh,
  };
}
