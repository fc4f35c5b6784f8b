/** An exception to the freeze. README.md in this folder says how to declare one. */
export interface IntendedChange {
  /** The hash of the commit that changes behavior. */
  readonly commit: string;
  readonly reason: string;
}

/** The changes since the latest release, the oldest first. */
export const INTENDED: readonly IntendedChange[] = [];
