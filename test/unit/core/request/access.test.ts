/** Long-running calls under denied access. */
import { describe } from 'vitest';
import type { Failure } from '../../../../lib/core/table/engine.ts';
import type { Hold, Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

type Start = (
  library: Library,
  holdfast: Holdfast,
  work: (hold: Hold) => unknown,
) => Promise<unknown>;

const DENIED: Failure = { reason: 'access-denied', retryable: false, message: 'not authorized' };

const HOLDERS: Readonly<Record<string, Start>> = {
  lead: (_, holdfast, work) => holdfast.election('it').lead('me', work),
  keep: ({ slots }, holdfast, work) => slots(holdfast, 'it', { size: 1 }).keep(work),
};

/** Shows at any time how a call has ended. */
function follow(call: Promise<unknown>): { end: string } {
  const seen = { end: 'running' };
  call.then(
    () => (seen.end = 'returned'),
    ({ code }) => (seen.end = code),
  );
  return seen;
}

describe.each(Object.entries(HOLDERS))('%s', (_, start) => {
  guarantee(
    'outlasts a denial as the holder and as a standby, and warns of it',
    { without: { 'denial-is-final': 'holderGoesOn' } },
    async (library) => {
      const warnings = captureWarnings();
      const stage = new Stage(library);
      const processes = await stage.processes('holder', 'standby');
      let latest: Hold | undefined;
      const work = (hold: Hold) => {
        latest = hold;
        return hold.whenEnded();
      };
      const calls = [];
      for (const { holdfast } of processes) {
        calls.push(follow(start(library, holdfast, work)));
        await stage.advance(10_000);
      }
      for (const process of processes) process.failing = DENIED;
      await stage.advance(120_000);
      for (const process of processes) process.failing = undefined;
      await stage.advance(60_000);
      return {
        holderGoesOn: calls[0]?.end === 'running',
        standbyGoesOn: calls[1]?.end === 'running',
        oneWorks: latest?.signal.aborted === false,
        warns: warnings.some((message) => message.includes("check the role's permissions")),
      };
    },
  );

  guarantee(
    'throws for a role that may read its item, but has never been allowed to write it',
    { without: 'reader-campaigns-for-good' },
    async (library) => {
      const stage = new Stage(library);
      const { holdfast } = stage.process('reader', {
        atTable: async (call, next) =>
          call.operation === 'write' && JSON.stringify(call).includes('#it')
            ? { kind: 'failed', failure: DENIED }
            : next(),
      });
      await stage.run(holdfast.lock('other').using(() => {}));
      await stage.run(holdfast.election('it').leader());
      const call = follow(start(library, holdfast, () => {}));
      await stage.advance(5_000);
      return call.end === 'access-denied';
    },
  );
});

guarantee(
  "observe() and a document's watch() outlast a denial, unless it was there from the start",
  { without: { 'denial-is-final': 'observerSeesChange' } },
  async (library) => {
    captureWarnings();
    const stage = new Stage(library);
    const [reader, writer] = await stage.processes('reader', 'writer');
    const { holdfast } = reader;
    const awaitLeader = async (name: string) => {
      for await (const leader of holdfast.election(name).observe()) if (leader) return;
    };
    const awaitVersion = async (name: string) => {
      for await (const event of library.config(holdfast, name).watch()) {
        if ('value' in event && event.value === 2) return;
      }
    };
    const document = library.config(writer.holdfast, 'it');
    await stage.run(document.publish(1));
    const [observer, watcher] = [follow(awaitLeader('it')), follow(awaitVersion('it'))];
    await stage.advance(5_000);
    reader.failing = DENIED;
    const newcomers = [follow(awaitLeader('new')), follow(awaitVersion('new'))];
    await stage.advance(90_000);
    reader.failing = undefined;
    await stage.run(Promise.all([writer.holdfast.election('it').campaign(1), document.publish(2)]));
    await stage.advance(60_000);
    return {
      observerSeesChange: observer.end === 'returned',
      watcherSeesChange: watcher.end === 'returned',
      newcomersAreTold: newcomers.every(({ end }) => end === 'access-denied'),
    };
  },
);
