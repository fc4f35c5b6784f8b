import { Holdfast } from '../../../lib/api/holdfast.ts';
import { config } from '../../../lib/config/index.ts';
import { group } from '../../../lib/group/index.ts';
import type { Library } from '../../mutation/load.ts';

const LIBRARY = { Holdfast, config, group };

/** Parts of the library that scenarios use, so that tests can plant bugs in it. */
export type ExploredLibrary = Pick<Library, keyof typeof LIBRARY>;

export const AS_IT_IS: ExploredLibrary = LIBRARY;
