/**
 * Feature flags with OpenFeature, stored in a configuration. Needs the optional peer dependency
 * `@openfeature/server-sdk`.
 *
 * @module
 */

export { toFlagdJson } from './flagd-file.ts';
export {
  type FlagEvaluator,
  type FlagType,
  type HoldfastFlags,
  HoldfastProvider,
  type HoldfastProviderOptions,
} from './provider.ts';
