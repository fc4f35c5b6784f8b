/**
 * Rate limits by key, which all processes of a fleet count together.
 *
 * Guide: `docs/rate-limits.md`.
 *
 * @module
 */

export {
  type RateLimit,
  type RateLimitOptions,
  type RateLimitResult,
  rateLimit,
  type TakeOptions,
  type TryTakeOptions,
} from '../sharing/rate-limit/rate-limit.ts';
