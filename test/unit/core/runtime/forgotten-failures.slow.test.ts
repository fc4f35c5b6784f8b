/** A background task forgets its failures when it succeeds, so short troubles never add up. */

import type { Failure } from '../../../../lib/core/table/engine.ts';
import { aborted } from '../../../../lib/core/util/abort.ts';
import type { Hold } from '../../../../lib/index.ts';
import type { EngineCall } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

/** Not retried within a request, so each denial reaches the task at once. */
const DENIED: Failure = { reason: 'access-denied', retryable: false, message: 'not authorized' };
/** Enough for a warning, if the failures of all rounds counted as one streak. */
const ROUNDS = [1, 2, 3, 4];

const work = ({ signal }: Hold) => aborted(signal);
const isWrite = ({ operation }: EngineCall) => operation === 'write';
const mentions = (text: string) => (call: EngineCall) => JSON.stringify(call).includes(text);

class Scene extends Stage {
  readonly #warnings = captureWarnings();
  #isDenied: ((call: EngineCall) => boolean) | undefined;
  readonly subject = this.process('subject', {
    atTable: async (call, next) =>
      this.#isDenied?.(call) ? { kind: 'failed', failure: DENIED } : next(),
  });

  /** Denies some requests of the subject for ten seconds, and then lets the subject recover. */
  async denyBriefly(isDenied: (call: EngineCall) => boolean): Promise<void> {
    this.#isDenied = isDenied;
    await this.advance(10_000);
    this.#isDenied = undefined;
    await this.advance(30_000);
  }

  hasWarned(words: string): boolean {
    return this.#warnings.some((warning) => warning.includes(words));
  }
}

guarantee(
  "a follower's failed sweeps are forgotten",
  { without: 'sweep-failures-add-up' },
  async (library) => {
    const scene = new Scene(library);
    await scene.run(library.group(scene.process('member').holdfast, 'it').join({}));
    await scene.run(library.group(scene.subject.holdfast, 'it').follow());
    for (let outage = 0; outage < 8; outage += 1) {
      scene.subject.isCutOff = () => true;
      await scene.advance(30_000);
      scene.subject.isCutOff = () => false;
      await scene.advance(60_000);
    }
    return !scene.hasWarned('dead members stay');
  },
);

guarantee(
  "a quota's failed requests are forgotten",
  { without: 'quota-failures-add-up' },
  async (library) => {
    const scene = new Scene(library);
    const calls = library.quota(scene.subject.holdfast, 'it', {
      limit: 1_000,
      perMs: 1_000,
      concurrency: 2,
    });
    // Failures count only while a call waits, as the third one does.
    for (let call = 0; call < 3; call += 1) void calls.use(1, () => new Promise(() => {}));
    await scene.advance(5_000);
    for (const _ of ROUNDS) await scene.denyBriefly(mentions('quota#it'));
    return !scene.hasWarned('calls wait for their share');
  },
);

guarantee(
  'a past disagreement on the count of partitions is forgotten',
  { without: 'count-disagreements-add-up' },
  async (library) => {
    const scene = new Scene(library);
    void library.partitions(scene.subject.holdfast, 'it', work, { count: 1 });
    for (const round of ROUNDS) {
      const { holdfast } = scene.process(`canary ${round}`);
      // The canary starts while the subject is away, which then has to stand by.
      scene.subject.isCutOff = () => true;
      void library.partitions(holdfast, 'it', work, { count: 2 });
      await scene.advance(60_000);
      scene.subject.isCutOff = () => false;
      await scene.advance(180_000);
      await scene.run(holdfast.close());
      await scene.advance(30_000);
    }
    return !scene.hasWarned('Use the same count');
  },
);

guarantee(
  "a partition's failed acquisitions are forgotten",
  { without: 'partition-failures-add-up' },
  async (library) => {
    const scene = new Scene(library);
    let crash = () => {};
    const untilCrash = () =>
      new Promise((_, reject) => {
        crash = () => reject(new Error('crashed'));
      });
    void library.partitions(scene.subject.holdfast, 'it', untilCrash, {
      count: 1,
      onError: () => {},
    });
    await scene.advance(5_000);
    for (const _ of ROUNDS) {
      // After a crash of its work, the partition is acquired again.
      crash();
      await scene.denyBriefly(mentions('partition#0'));
    }
    return !scene.hasWarned('nobody works on this partition');
  },
);

guarantee(
  "a reader's failed reports are forgotten",
  { without: 'report-failures-add-up' },
  async (library) => {
    const scene = new Scene(library);
    const admin = library.config(scene.process('admin').holdfast, 'it');
    await scene.run(admin.publish(0));
    await scene.run(library.config(scene.subject.holdfast, 'it', { report: true }).ready());
    for (const round of ROUNDS) {
      await scene.run(admin.publish(round));
      await scene.denyBriefly(isWrite);
    }
    return !scene.hasWarned('miss the `report`');
  },
);

guarantee(
  "a reader's failed aborts are forgotten",
  { without: 'abort-failures-add-up' },
  async (library) => {
    const scene = new Scene(library);
    const admin = library.config(scene.process('admin').holdfast, 'it');
    await scene.run(admin.publish(0));
    const validate = (value: unknown) =>
      value === 0 ? { value } : { issues: [{ message: 'no' }] };
    const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
    await scene.run(library.config(scene.subject.holdfast, 'it', { schema }).ready());
    const rollout = { steps: [{ percent: 99, forMs: 600_000 }], abortOnReject: true };
    for (const round of ROUNDS) {
      await scene.run(admin.publish(round, { rollout }));
      await scene.denyBriefly(isWrite);
    }
    return !scene.hasWarned('is not aborted');
  },
);
