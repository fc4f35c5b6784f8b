/** The upper estimate for a run, with the deletion of its stack. */
export const RUN_MINUTES_MAX = 50;

/**
 * Returns a warning if the credentials are known to expire before the stack is deleted. That is
 * known only of keys in the environment: the SDK renews the short-lived keys of other sources.
 */
export function warnOfExpiry(environment: NodeJS.ProcessEnv, nowMs: number): string | undefined {
  const { AWS_PROFILE, AWS_ACCESS_KEY_ID, AWS_CREDENTIAL_EXPIRATION = '' } = environment;
  // The SDK prefers a profile to keys.
  if (AWS_PROFILE || !AWS_ACCESS_KEY_ID) return undefined;
  const minutes = Math.floor((Date.parse(AWS_CREDENTIAL_EXPIRATION) - nowMs) / 60_000);
  if (Number.isNaN(minutes) || minutes >= RUN_MINUTES_MAX) return undefined;
  return `Warning: the keys in your environment expire in ${Math.max(minutes, 0)} min, and a run can take ${RUN_MINUTES_MAX}.
With expired keys, the checks fail and the stack can't be deleted.
Give --profile with a profile that renews its credentials, or get keys that last longer.`;
}
