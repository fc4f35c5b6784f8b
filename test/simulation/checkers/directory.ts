import type { Model } from './model.ts';

export type DirectoryInput =
  | { readonly kind: 'claim'; readonly owner: string }
  | { readonly kind: 'release'; readonly owner: string }
  | { readonly kind: 'resolve' };

export type DirectoryOutput =
  /** Result of a successful claim, also if the caller already had the name. */
  | { readonly kind: 'claimed' }
  /** Result of a claim for a name of another owner. */
  | { readonly kind: 'taken' }
  | { readonly kind: 'released' }
  /** Result of a release by somebody who does not have the name. */
  | { readonly kind: 'not-owned' }
  | { readonly kind: 'owner'; readonly owner: string | undefined };

/** State of a free name. No owner has this id. */
const NOBODY = '';

/** Model of one name in a directory. Its state is the owner. */
export const directoryModel: Model<string, DirectoryInput, DirectoryOutput> = {
  initial: NOBODY,
  step(owner, operation) {
    const { input } = operation;
    const response = operation.kind === 'completed' ? operation.output : undefined;
    const only = (kind: DirectoryOutput['kind'], after: string) =>
      response === undefined || response.kind === kind ? [after] : [];
    switch (input.kind) {
      case 'claim':
        return owner === NOBODY || owner === input.owner
          ? only('claimed', input.owner)
          : only('taken', owner);
      case 'release':
        return owner === input.owner ? only('released', NOBODY) : only('not-owned', owner);
      case 'resolve':
        if (response?.kind !== 'owner') return response === undefined ? [owner] : [];
        return (response.owner ?? NOBODY) === owner ? [owner] : [];
    }
  },
  identify: (owner) => owner,
  describe(operation) {
    const { input } = operation;
    const call = `${input.kind}(${input.kind === 'resolve' ? '' : input.owner})`;
    if (operation.kind === 'unknown') return `${call} -> unknown`;
    const { output } = operation;
    return `${call} -> ${output.kind === 'owner' ? (output.owner ?? 'nobody') : output.kind}`;
  },
};
