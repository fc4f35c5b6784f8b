import { ENDABLE_KINDS } from '../../parsing/kinds.ts';

/** Kinds whose entries have a name and a key. */
const KEYED_KINDS = ['rate-limit', 'name', 'outbox'] as const;

/** Kinds that `show` takes. */
export const SHOWN_KINDS = [...ENDABLE_KINDS, ...KEYED_KINDS] as const;
