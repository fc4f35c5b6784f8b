import { forgetWarnings } from '../../support/stage/forget-warnings.ts';
import type { World } from './world.ts';

/**
 * Replaces `process.emitWarning`, which the caller restores. Careless programs cause many warnings.
 * A careful one must cause none, unless one of its functions has thrown.
 */
export function watchWarnings({ library, promptness, verdict }: World): void {
  if (promptness !== undefined) forgetWarnings(library);
  process.emitWarning = (warning) => {
    if (promptness?.hasThrown === false) verdict.fail('warning', `the library warns: ${warning}`);
  };
}
