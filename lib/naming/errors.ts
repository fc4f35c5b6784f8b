import { HoldfastError } from '../core/util/errors.ts';
import { escapeName } from '../core/util/escape.ts';

declare module '../core/util/errors.ts' {
  interface HoldfastErrorTypes {
    /** Has the directory and the name. */
    'name-taken': NameTakenError;
  }
}

/** Thrown with code `name-taken` when a name does not belong to the caller's owner. */
export class NameTakenError extends HoldfastError {
  /** Name of the directory. */
  readonly scope: string;
  /** The name as the caller wrote it. */
  readonly takenName: string;

  constructor(scope: string, name: string, problem = 'belongs to another owner') {
    super('name-taken', `names '${escapeName(scope)}': '${name}' ${problem}`);
    this.scope = scope;
    this.takenName = name;
  }
}
