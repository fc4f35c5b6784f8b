import { expect } from 'vitest';
import type { Hold } from '../../../../lib/index.ts';
import { DAY_MS, fail, feature, hang, invoke, MINUTE_MS, outcomeOf } from '../feature.ts';

const KEPT = { keepMs: 30 * DAY_MS };
const EXACT = { at: new Date(1e12), tags: new Set(['a']), error: new Error('declined') };
const CANCELLATION = { result: 'gone', isCompleted: () => false, undoAfterMs: MINUTE_MS };

export const ONCE = {
  'results of once': feature({
    async write({ library, start }) {
      const { holdfast } = start('once');
      await library.once(holdfast, 'ship/7', () => ({ parcel: [7, 'Zoë', null] }), KEPT);
      await library.once(holdfast, 'migrate/1', () => {}, KEPT);
    },
    async open({ library, holdfast }) {
      expect(await library.once(holdfast, 'ship/7', fail)).toEqual({ parcel: [7, 'Zoë', null] });
      // A fingerprint that the program has got since then has nothing to differ from.
      expect(await library.once(holdfast, 'migrate/1', fail, { fingerprint: 1 })).toBeUndefined();
      const control = library.onceControl(holdfast, 'ship/7');
      expect(await control.status()).toMatchObject({ state: 'succeeded' });
      expect(await control.forget()).toBe(true);
      expect(await library.once(holdfast, 'ship/7', () => 'again')).toBe('again');
    },
  }),

  'a result with a fingerprint, and one that could not be stored': feature({
    async write({ library, start }) {
      const { holdfast } = start('fingerprinted');
      const fingerprint = { cents: 1_200, items: ['a'] };
      await library.once(holdfast, 'charge/7', () => 'paid', { fingerprint, ...KEPT });
      const circle: object[] = [];
      circle.push(circle);
      await outcomeOf(library.once(holdfast, 'circle/7', () => circle, KEPT));
      return fingerprint;
    },
    async open({ library, holdfast }, fingerprint) {
      expect(await library.once(holdfast, 'charge/7', fail, { fingerprint })).toBe('paid');
      const other = library.once(holdfast, 'charge/7', fail, { fingerprint: { cents: 1 } });
      expect(await outcomeOf(other)).toBe('fingerprint-mismatch');
      expect(await outcomeOf(library.once(holdfast, 'circle/7', fail))).toBe('result-not-stored');
    },
  }),

  'runs of once that have failed, died, and are running': feature({
    async write({ library, start, sleep }) {
      await outcomeOf(library.once(start('failing').holdfast, 'run/failed', fail, KEPT));
      const dying = start('dying');
      void library.once(dying.holdfast, 'run/died', hang, KEPT);
      void library.once(start('running').holdfast, 'run/running', hang, KEPT);
      await sleep(1_000);
      dying.die();
      await sleep(MINUTE_MS);
      await outcomeOf(library.once(start('second-run').holdfast, 'run/died', fail, KEPT));
    },
    async open({ library, holdfast, isFresh, candidate }) {
      const statusOf = (key: string) => library.onceControl(holdfast, key).status();
      const state = isFresh ? 'running' : 'died';
      expect(await statusOf('run/running')).toMatchObject({ state, by: 'running' });
      const endings = await library.endings(holdfast, 'run/died', { kind: 'once' });
      // 1.0.0-rc.1 has recorded no endings.
      if (candidate > 1) expect(endings).toMatchObject([{ label: 'dying' }]);
      const retry = (key: string) =>
        library.once(holdfast, key, (hold) => hold.earlierRun?.state ?? 'first', {
          timeoutMs: MINUTE_MS,
        });
      expect(await retry('run/running')).toBe('died');
      // Releases before 1.0.0-rc.16 left no trace of a run that had ended.
      if (candidate < 16) expect(await retry('run/died')).toMatch(/first|failed/);
      else expect(await retry('run/died')).toBe('died');
      if (isFresh || candidate >= 16) {
        expect(await statusOf('run/failed')).toMatchObject({
          state: 'failed',
          errorName: 'RangeError',
        });
      }
      expect(await library.once(holdfast, 'run/failed', () => 'done')).toBe('done');
    },
  }),

  'a forgotten key': feature({
    async write({ library, start }) {
      const { holdfast } = start('forgetting');
      await library.once(holdfast, 'forgotten/7', () => 'first', KEPT);
      await library.onceControl(holdfast, 'forgotten/7').forget();
    },
    async open({ library, holdfast, isFresh }) {
      const status = await library.onceControl(holdfast, 'forgotten/7').status();
      if (isFresh) expect(status).toMatchObject({ state: 'forgotten' });
      expect(await library.once(holdfast, 'forgotten/7', () => 'second')).toBe('second');
    },
  }),

  'a finished and an interrupted cancellation': feature({
    async write({ library, start }) {
      const { holdfast } = start('canceling');
      const cancel = async (key: string, undo: () => unknown) => {
        await outcomeOf(library.once(holdfast, key, fail, KEPT));
        return library.onceControl(holdfast, key).cancel({ ...CANCELLATION, undo });
      };
      void cancel('payment/pending', hang);
      await cancel('payment/undone', () => {});
    },
    async open({ library, holdfast }) {
      const undone: string[] = [];
      for (const cancellation of ['pending', 'undone']) {
        const key = `payment/${cancellation}`;
        const control = library.onceControl(holdfast, key);
        expect(await control.status()).toMatchObject({ cancellation });
        expect(await library.once(holdfast, key, fail)).toBe('gone');
        await control.cancel({ ...CANCELLATION, undo: () => undone.push(key) });
        expect(await control.status()).toMatchObject({ cancellation: 'undone' });
      }
      expect(undone).toEqual(['payment/pending']);
    },
  }),

  'a result of once that is no JSON': feature({
    async write({ library, start }) {
      await library.once(start('exact-once').holdfast, 'exact/7', () => EXACT);
    },
    async open({ library, holdfast }) {
      expect(await library.once(holdfast, 'exact/7', fail)).toEqual(EXACT);
    },
  }),

  'a run in doubt, and a dead run with a fingerprint': feature({
    async write({ library, start, sleep }) {
      const [closing, dying] = [start('closing'), start('dying-payer')];
      const stopEarly = async (hold: Hold) => {
        while (!hold.signal.aborted) await sleep(100);
      };
      const doubt = outcomeOf(library.once(closing.holdfast, 'doubt/7', stopEarly));
      void library.once(dying.holdfast, 'dead/7', hang, { fingerprint: 1_200 });
      await sleep(1_000);
      dying.die();
      await Promise.all([closing.holdfast.close(), doubt]);
    },
    async open({ library, holdfast }) {
      expect(await outcomeOf(library.once(holdfast, 'doubt/7', fail))).toBe('run-in-doubt');
      const pay = (fingerprint: number) =>
        library.once(holdfast, 'dead/7', () => fingerprint, { fingerprint });
      expect(await outcomeOf(pay(9_900))).toBe('fingerprint-mismatch');
      expect(await pay(1_200)).toBe(1_200);
    },
  }),

  "a function's key of once that is only an id": feature({
    async write(writer) {
      await invoke(writer, 'ship', (it) => writer.library.once(it, '4711', () => 'shipped'));
    },
    async open(reader) {
      const repeatIn = (name: string) =>
        invoke(reader, name, (it) => reader.library.once(it, '4711', fail));
      expect(await repeatIn('ship')).toBe('shipped');
      expect(await outcomeOf(repeatIn('mail'))).toBe('key-ambiguous');
    },
  }),
};
