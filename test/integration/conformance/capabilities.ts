import type { EngineName } from './engines.ts';

/**
 * Differences between the engines and DynamoDB. A test names the capabilities that it needs, and is
 * skipped with a reason on engines that lack one. No other tests are skipped.
 */
export type Capability =
  | 'a wire'
  | 'transactions'
  | 'transactions of 100 items'
  | 'streams'
  | 'time to live'
  | 'time to live sweep'
  | 'consumed capacity'
  | 'equality of lists and maps'
  | 'order by code points'
  | 'copies of lists and maps'
  | 'conflicting paths'
  | 'append beyond the end'
  | 'set checks its path'
  | 'remove checks its path';

const LACKING: Readonly<Record<EngineName, Partial<Readonly<Record<Capability, string>>>>> = {
  memory: {
    'a wire': 'it runs in the process of the tests',
    transactions: 'the store interface has none',
    'transactions of 100 items': 'the store interface has none',
    streams: 'the store interface has none',
    'time to live': 'it has no setting: deleteExpired() always uses `ttl`',
  },
  'embedded table': {
    streams: 'it has `changes()` instead of the Streams API',
    'time to live': 'it has no UpdateTimeToLive',
    'time to live sweep': 'it never deletes expired rows',
  },
  dynoxide: {
    'time to live sweep': 'it never deletes expired rows',
    'conflicting paths': 'it accepts paths that treat the same value as a list and as a map',
    'append beyond the end': 'it fills the gap with nulls',
    'set checks its path': 'it creates missing elements within a path, and replaces nulls',
    'remove checks its path': 'it ignores a removal whose path does not exist',
  },
};

/** Reason why an engine lacks a capability, `undefined` if it has it. */
export function lackOf(engine: EngineName, capability: Capability): string | undefined {
  const reason = LACKING[engine][capability];
  return reason === undefined ? undefined : `${engine} lacks ${capability}: ${reason}`;
}
