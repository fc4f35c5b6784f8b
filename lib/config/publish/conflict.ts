import { HoldfastError } from '../../core/util/errors.ts';

type Versions = Pick<ConfigConflictError, 'expectedVersion' | 'version'>;

/**
 * Thrown with code `config-conflict` when another version than the expected one is the newest, or
 * when a rollback would bring back a version that has just been undone. Nothing was published.
 */
export class ConfigConflictError extends HoldfastError {
  /** Version that the caller expected. For a refused rollback, the one that is undone already. */
  readonly expectedVersion: number;
  /** The newest version. For a publication, one whose rollout was aborted doesn't count. */
  readonly version: number;

  constructor(message: string, { expectedVersion, version }: Versions) {
    super('config-conflict', message);
    this.expectedVersion = expectedVersion;
    this.version = version;
  }
}

declare module '../../core/util/errors.ts' {
  interface HoldfastErrorTypes {
    /** Has both version numbers. */
    'config-conflict': ConfigConflictError;
  }
}

/** Makes the error for a change that has expected another version. */
export function unexpectedVersion(
  title: string,
  versions: Versions,
  advice: string,
): ConfigConflictError {
  const found = `expected version ${versions.expectedVersion}, found ${versions.version}`;
  return new ConfigConflictError(`${title}: ${found}; ${advice}`, versions);
}
