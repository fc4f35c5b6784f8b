import { strict as assert } from 'node:assert';
import { LARGE_GROUP } from '../../lib/group/follow/snapshot-cache.ts';
import { group } from '../../lib/group/index.ts';
import type { Section } from '../common/report.ts';
import { COLD_CALL_METHOD, type ColdCall, measureColdCalls } from '../fleet-size/cold-call.ts';

interface History {
  readonly members: number;
  /** Updates of a member, which raise the revision. */
  readonly changes?: number;
  /** Further members, which have died. */
  readonly dead?: number;
}

function viewOf(name: string, roundTrips: number, history: History): ColdCall {
  const { members, changes = 0, dead = 0 } = history;
  return {
    name,
    roundTrips,
    async prepare(stage) {
      for (let number = 0; number < members + dead; number += 1) {
        const server = stage.process(`server-${number}`);
        const address = `10.0.0.${number}:8080`;
        const membership = await stage.run(group(server.holdfast, 'servers').join({ address }));
        for (let change = 0; number === 0 && change < changes; change += 1) {
          await stage.run(membership.update({ weight: 2 + change }));
        }
        if (number >= members) server.die();
      }
      await stage.advance(60_000);
    },
    async call(holdfast) {
      assert.equal((await group(holdfast, 'servers').view()).members.length, members);
    },
  };
}

export const firstView: Section = {
  name: 'first-view',
  async run() {
    return {
      title: 'The first view() of a function, when no process sweeps',
      method: COLD_CALL_METHOD,
      figures: await measureColdCalls([
        viewOf('10 members', 2, { members: 10 }),
        viewOf(`10 members, ${LARGE_GROUP} changes`, 3, { members: 10, changes: LARGE_GROUP }),
        viewOf('100 members', 3, { members: 100 }),
        viewOf('10 members and a dead one', 7, { members: 10, dead: 1 }),
      ]),
    };
  },
};
