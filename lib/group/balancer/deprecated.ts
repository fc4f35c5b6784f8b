import type { StandardSchema } from '../../core/util/standard-schema.ts';

/** @deprecated Use `StandardSchema<unknown, Meta>`. */
export type MetaSchema<Meta> = StandardSchema<unknown, Meta>;
/** @deprecated Use `two-choices` or `round-robin`. Both follow the weights. */
export type Strategy = 'two-choices' | 'round-robin' | 'random' | 'weighted';

/** True for the deprecated strategies, which draw one member without regard to its load. */
export function drawsOnce(strategy: Strategy | undefined): boolean {
  return strategy === 'random' || strategy === 'weighted';
}
