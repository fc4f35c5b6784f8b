import { noteIfCrash } from '../../mutation/crashes.ts';

/** A running call with its result or error. */
export class Call<Result> {
  result: Result | undefined;
  error: unknown;

  constructor(work: Promise<Result>) {
    work.then(
      (result) => {
        this.result = result;
      },
      (error: unknown) => {
        noteIfCrash(error);
        this.error = error;
      },
    );
  }

  get isOver(): boolean {
    return this.result !== undefined || this.error !== undefined;
  }
}
