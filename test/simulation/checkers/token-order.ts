import type { MutexInput, MutexOutput } from './fenced-mutex.ts';
import type { History, Operation } from './history.ts';

type MutexOperation = Operation<MutexInput, MutexOutput>;

/**
 * Narrows the interval of each grant, using the order of tokens: a grant took effect after all with
 * smaller tokens were called, and before all with larger ones returned. This excludes no valid
 * order, because tokens must grow. Without it, the search would take forever if dozens of calls
 * wait at the same time. Returns the history unchanged if the tokens contradict the times, so that
 * the search can explain the failure.
 */
export function narrowByTokens(
  history: History<MutexInput, MutexOutput>,
): History<MutexInput, MutexOutput> {
  const grants = history
    .flatMap((operation, index) => {
      const token = tokenGranted(operation);
      if (token === undefined) return [];
      return [{ index, token, calledAt: operation.calledAt, returnedAt: operation.returnedAt }];
    })
    .sort((one, other) => one.token - other.token);
  let calledAt = Number.NEGATIVE_INFINITY;
  for (const grant of grants) {
    calledAt = Math.max(calledAt, grant.calledAt);
    grant.calledAt = calledAt;
  }
  let returnedAt = Number.POSITIVE_INFINITY;
  for (const grant of grants.toReversed()) {
    returnedAt = Math.min(returnedAt, grant.returnedAt);
    grant.returnedAt = returnedAt;
  }
  if (grants.some((grant) => grant.calledAt > grant.returnedAt)) return history;
  const others = history.filter((operation) => tokenGranted(operation) === undefined);
  // The search tries operations with the same call time in this order.
  return [
    ...grants.map(({ index, calledAt, returnedAt }) => {
      return { ...(history[index] as MutexOperation), calledAt, returnedAt };
    }),
    ...others,
  ];
}

function tokenGranted(operation: MutexOperation): number | undefined {
  if (operation.kind === 'unknown' || operation.output.kind !== 'granted') return undefined;
  return operation.output.token;
}
