/** A writer that keeps losing the race for a row pauses between its attempts. */
import { expect } from 'vitest';
import type { Attributes } from '../../../../lib/core/table/attribute.ts';
import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import type { MutantName } from '../../../mutation/mutants.ts';
import { Stage } from '../../../support/stage/stage.ts';

const RIVALRY_MS = 10_000;
/** Pauses average half a second. Without them, an attempt takes 10 or 20 ms. */
const REQUESTS_MAX = 100;

interface Race {
  readonly without: MutantName;
  /** Creates the row that the rival will change. */
  readonly prepare?: (library: Library, holdfast: Holdfast) => unknown;
  readonly write: (library: Library, holdfast: Holdfast) => Promise<unknown>;
  /** The attributes that the rival changes with each win. The writer's condition names the first. */
  readonly rival: (wins: number) => Record<string, string | number>;
}

const RACES: Readonly<Record<string, Race>> = {
  'a change of a schedule': {
    without: 'schedule-races-without-pause',
    prepare: ({ schedule }, holdfast) => schedule(holdfast, 'it', '0 0 1 6 *', () => {}),
    write: ({ scheduleControl }, holdfast) => scheduleControl(holdfast, 'it').pause(),
    rival: (wins) => ({ revision: 1_000 + wins }),
  },
  'the record of a run of once': {
    without: 'once-races-without-pause',
    // Too large for a seal, which has no rival.
    write: ({ once }, holdfast) => once(holdfast, 'it', () => 'x'.repeat(10_000)),
    // Expired results of older runs, which the writer must replace.
    rival: (wins) => ({ token: wins, until: 0 }),
  },
  'a claim of a name': {
    without: 'claim-races-without-pause',
    prepare: ({ names }, holdfast) =>
      names(holdfast, 'users').claim('zoe', { owner: 'a', meta: { n: 1 } }),
    write: ({ names }, holdfast) =>
      names(holdfast, 'users').claim('zoe', { owner: 'a', meta: { n: 2 } }),
    rival: (wins) => ({ change: `rival ${wins}` }),
  },
  'the last arrival at a barrier': {
    without: 'arrival-races-without-pause',
    prepare: ({ barrier }, holdfast) => barrier(holdfast, 'it', { parties: 2 }).arrive({ id: 'a' }),
    write: ({ barrier }, holdfast) => barrier(holdfast, 'it', { parties: 2 }).arrive({ id: 'b' }),
    rival: (wins) => ({ revision: 1_000 + wins }),
  },
};

for (const [title, { without, prepare, write, rival }] of Object.entries(RACES)) {
  guarantee(`${title} backs off while a rival wins`, { without }, async (library) => {
    const stage = new Stage(library);
    void prepare?.(library, stage.process('earlier').holdfast);
    await stage.advance(1_000);
    const endMs = stage.clock.monotonicMs() + RIVALRY_MS;
    const [compared = ''] = Object.keys(rival(0));
    let wins = 0;
    const writeFirst = (table: string, wanted: Attributes) => {
      wins += 1;
      const row = stage.tables.peek({ table, key: { pk: wanted.pk, sk: wanted.sk } as Attributes });
      const item = { ...(row ?? wanted), ...encodeItem(rival(wins)) };
      stage.tables.write({ kind: 'put', table, item });
    };
    const writer = stage.process('writer', {
      atTable: ({ operation, request }, next) => {
        const isPut = operation === 'write' && request.kind === 'put';
        const isRace = isPut && request.condition?.includes(`#${compared} = :seen`);
        if (isRace && stage.clock.monotonicMs() < endMs) writeFirst(request.table, request.item);
        return next();
      },
    });
    await stage.run(write(library, writer.holdfast));
    expect(stage.clock.monotonicMs(), 'the rival has not won throughout').toBeGreaterThan(endMs);
    return writer.sent.length <= REQUESTS_MAX;
  });
}
