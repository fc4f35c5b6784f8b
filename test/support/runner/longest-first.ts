import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Groups of files that start before all others, in this order. */
const FIRST = [
  // The longest ones keep the cores busy while a third worker waits through the next group.
  /\/(sim|sweep|using-durably|package|costs|planted)\.slow\./,
  /\/integration\/(functions|processes)\/.*\.slow\./,
  // They have few lines and long runs.
  /\/(quota-crowd|giving-up|matrix|record|seeds|reach|state-machine)\.slow\./,
  /\/(command-line|freeze|freeze-controls|manual|mixed-queue)\.test\./,
];

/**
 * In a new clone, vitest guesses the duration of a file from its size. A long one that starts last
 * would leave a core idle.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification) => {
      const index = FIRST.findIndex((names) => names.test(moduleId));
      return index < 0 ? FIRST.length : index;
    };
    return (await super.sort(files)).sort((a, b) => rankOf(a) - rankOf(b));
  }
}
