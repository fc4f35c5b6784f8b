import { describe, expect, test } from 'vitest';
import * as present from '../../../../functions/fanout/fan-out.ts';
import { FanOutMemory } from '../../../../functions/fanout/memory.ts';
import type { StreamRecord } from '../../../../functions/fanout/stream-record.ts';
import type { Watched } from '../../../../functions/sentinel/queue.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { HintMessage } from '../../../../lib/integrations/mqtt/message.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import {
  change,
  groupHead,
  join,
  leave,
  publish,
  recordsOf,
  transition,
  type Written,
} from './records.ts';

const OPTIONS = { eventBus: 'bus', memberMetadata: false, nowMs: 0 };

/** A bus and a broker that record events, and refuse them or fail if a test says so. */
class Outside {
  readonly requests: string[][] = [];
  readonly hints: HintMessage[] = [];
  /** Returns the error for an event, if it is to be refused. */
  refuse: (event: string) => string | undefined = () => undefined;
  breakBus = false;
  breakHints: (hint: HintMessage) => boolean = () => false;

  async fanOut(records: readonly StreamRecord[], library = present, options = OPTIONS) {
    return library.fanOut(
      records,
      {
        putEvents: async (entries) => {
          if (this.breakBus) throw new Error('no response');
          const events = entries.map(({ DetailType, Detail }) => `${DetailType} ${Detail}`);
          this.requests.push(events);
          return events.map(this.refuse);
        },
        sendHint: async (hint) => {
          if (this.breakHints(hint)) throw new Error('no broker');
          this.hints.push(hint);
        },
      },
      options,
    );
  }

  get events(): unknown[] {
    return this.requests.flat().map((event) => {
      const space = event.indexOf(' ');
      const { v: _, sequence: __, changedAt: ___, ...detail } = JSON.parse(event.slice(space));
      return { type: event.slice(0, space), ...detail };
    });
  }
}

function madeMsOf([record]: readonly StreamRecord[]): number {
  return (record?.dynamodb?.ApproximateCreationDateTime ?? 0) * 1_000;
}

function failuresOf(report: present.FanOutReport): string[] {
  return report.response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
}

describe('a batch', () => {
  test('is sent to the bus, and as hints if heads have changed', async () => {
    const outside = new Outside();
    const report = await outside.fanOut(
      recordsOf(
        publish('limits', 2),
        join('a'),
        groupHead('resizers', 3),
        transition('election', 'it', 'taken', {}, { token: 9 }),
        transition('lock', 'door', 'released', { token: 4 }),
      ),
    );
    const member = { member: 'a', incarnation: 'incarnation-1', generation: 7, version: 1 };
    const common = { namespace: 'photos' };
    expect(outside.events).toEqual([
      {
        type: 'config.changed',
        ...common,
        name: 'limits',
        revision: 2,
        change: 'changed',
        version: 2,
      },
      { type: 'group.member-joined', ...common, name: 'resizers', ...member },
      {
        type: 'leader.changed',
        ...common,
        name: 'it',
        term: 9,
        change: 'elected',
        leader: 'host/1',
      },
      { type: 'lock.released', ...common, name: 'door', token: 4 },
    ]);
    expect(outside.hints).toEqual([
      { v: 1, ...common, kind: 'config', name: 'limits', revision: 2 },
      { v: 1, ...common, kind: 'group', name: 'resizers', revision: 3 },
    ]);
    expect(report).toMatchObject({ published: 4, hinted: 2, failed: 0, failure: undefined });
    expect(failuresOf(report)).toEqual([]);
  });

  test('does not include documents, values of leaders or metadata of members', async () => {
    const outside = new Outside();
    const secrets = {
      ...publish('limits', 2),
      after: { revision: 2, version: 2, document: 'hush' },
    };
    const records = recordsOf(
      secrets,
      join('a'),
      transition('election', 'it', 'proclaimed', { token: 9 }, { token: 9, value: 'pst' }),
    );
    await outside.fanOut(records);
    expect(outside.events).toHaveLength(3);
    expect(JSON.stringify([outside.requests, outside.hints])).not.toContain('hush');
  });

  test('names its origin in each event', async () => {
    const outside = new Outside();
    const options = { ...OPTIONS, origin: 'Shop/Coordination' };
    await outside.fanOut(recordsOf(join('a'), publish('x', 1)), present, options);
    expect(outside.events).toMatchObject(Array(2).fill({ origin: 'Shop/Coordination' }));
  });

  test('includes metadata of members on request', async () => {
    const outside = new Outside();
    await outside.fanOut(recordsOf(join('a')), present, { ...OPTIONS, memberMetadata: true });
    const said = { state: 'active', address: '10.0.0.7', weight: 1, meta: { secret: 'hush' } };
    expect(outside.events).toMatchObject([{ metadata: said }]);
  });

  test('does not name a leader after a resignation', async () => {
    const outside = new Outside();
    await outside.fanOut(recordsOf(transition('election', 'it', 'released', { token: 9 })));
    expect(outside.events).toEqual([
      { type: 'leader.changed', namespace: 'photos', name: 'it', term: 9, change: 'resigned' },
    ]);
  });

  test('counts and skips records that it cannot read', async () => {
    const outside = new Outside();
    const strange = { key: { pk: 'user', sk: 'a' }, after: {} };
    const spoilt = { key: { pk: 'photos#config#a', sk: 'head' }, after: {} };
    const records = recordsOf(strange, spoilt, change('a', {}), publish('limits', 1));
    const report = await outside.fanOut(records);
    expect(report.skipped).toEqual({ unknown: 1, malformed: 1, unchanged: 1, incomplete: 0 });
    expect(report.malformedRows).toEqual(['photos#config#a, head: Error: it has no revision']);
    expect([report.published, failuresOf(report)]).toEqual([1, []]);
  });

  test('is sent in requests of ten', async () => {
    const outside = new Outside();
    await outside.fanOut(recordsOf(...Array.from({ length: 23 }, (_, n) => publish(`c${n}`, 1))));
    expect(outside.requests.map(({ length }) => length)).toEqual([10, 10, 3]);
  });

  test('is retried from the first request that fails as a whole', async () => {
    const outside = new Outside();
    outside.breakBus = true;
    const report = await outside.fanOut(recordsOf(publish('a', 1), publish('b', 1)));
    expect(failuresOf(report)).toEqual(['100']);
    expect(report).toMatchObject({ failed: 2, failure: 'Error: no response' });
  });

  test('stops after a request that failed in part', async () => {
    const outside = new Outside();
    outside.refuse = (event) => (event.includes('"c3"') ? 'Throttled' : undefined);
    const writes = Array.from({ length: 23 }, (_, number) => publish(`c${number}`, 1));
    expect(failuresOf(await outside.fanOut(recordsOf(...writes)))).toEqual(['103']);
    expect(outside.requests.map(({ length }) => length)).toEqual([10]);
  });

  test('continues after an event that the bus will never accept', async () => {
    const outside = new Outside();
    outside.refuse = (event) => (event.includes('"c3"') ? 'MalformedDetail' : undefined);
    const writes = Array.from({ length: 23 }, (_, number) => publish(`c${number}`, 1));
    const report = await outside.fanOut(recordsOf(...writes));
    expect(failuresOf(report)).toEqual([]);
    expect(report).toMatchObject({ published: 22, failed: 1, givenUp: 1 });
  });

  test('that is old is given up for the bus, but never for the sentinel', async () => {
    const records = recordsOf(publish('a', 1), join('a'));
    const madeMs = madeMsOf(records);
    const away = () => Promise.reject(new Error('away'));
    const clock = new VirtualClock();
    const fanOut = (sendStart: () => Promise<void>, ageMs: number) => {
      const options = { ...OPTIONS, clock, nowMs: madeMs + ageMs };
      return clock.run(present.fanOut(records, { putEvents: away, sendStart }, options));
    };
    expect(failuresOf(await fanOut(async () => {}, 290_000))).toEqual(['100']);
    const late = await fanOut(async () => {}, 310_000);
    expect([failuresOf(late), late.givenUp]).toEqual([[], 2]);
    expect(failuresOf(await fanOut(away, 80_000_000))).toEqual(['101']);
  });

  test('works without hints', async () => {
    const putEvents = async () => [undefined];
    const records = recordsOf(publish('a', 1));
    const report = await present.fanOut(records, { putEvents }, OPTIONS);
    expect(report).toMatchObject({ published: 1, hinted: 0, response: { batchItemFailures: [] } });
  });
});

describe('several changes of one resource in a batch', () => {
  test('are merged into the latest, which also stands for a failure', async () => {
    const outside = new Outside();
    outside.refuse = (event) => (event.includes('"limits"') ? 'Throttled' : undefined);
    const records = recordsOf(publish('limits', 1), publish('other', 1), publish('limits', 2));
    const report = await outside.fanOut(records);
    expect(outside.events).toMatchObject([{ name: 'other' }, { name: 'limits', version: 2 }]);
    expect([report.coalesced, failuresOf(report)]).toEqual([1, ['102']]);
  });

  test('keep a start beside its last change, unless the end follows', async () => {
    const term = (event: string, before: object, after?: object) =>
      transition('election', 'it', event, before, after);
    const [first, second] = [{ token: 9 }, { token: 9, value: 'new' }];
    const outside = new Outside();
    await outside.fanOut(
      recordsOf(
        ...[join('a'), change('a', { version: 2 }), change('a', { version: 3 })],
        ...[join('b'), change('b', { version: 2 }), leave('b')],
        ...[term('taken', {}, first), term('proclaimed', first, second)],
      ),
    );
    expect(outside.events).toMatchObject([
      { type: 'group.member-joined', member: 'a', version: 1 },
      { type: 'group.member-changed', member: 'a', version: 3 },
      { type: 'group.member-left', member: 'b' },
      { change: 'elected' },
      { change: 'proclaimed' },
    ]);
  });

  test('are merged only if member, kind and name are the same', async () => {
    const outside = new Outside();
    await outside.fanOut(
      recordsOf(join('a'), join('b'), publish('resizers', 1), leave('a'), publish('x', 1)),
    );
    const told = outside.events.map((event) => (event as { type: string }).type);
    expect(told).toEqual([
      'group.member-joined',
      'config.changed',
      'group.member-left',
      'config.changed',
    ]);
  });
});

guarantee(
  'fan-out: an event that the bus refused is retried',
  { without: 'refused-events-forgotten' },
  async (library) => {
    const outside = new Outside();
    outside.refuse = (event) => (event.includes('"b"') ? 'Throttled' : undefined);
    const records = recordsOf(publish('a', 1), publish('b', 1), publish('c', 1));
    return failuresOf(await outside.fanOut(records, library))[0] === '101';
  },
);

guarantee(
  'fan-out: the latest change of a topic is reported',
  { without: 'first-change-told' },
  async (library) => {
    const outside = new Outside();
    await outside.fanOut(recordsOf(join('a'), leave('a')), library);
    return JSON.stringify(outside.events).includes('member-left');
  },
);

guarantee(
  'fan-out: a join stays a join if it is merged or retried',
  { without: { 'join-told-as-change': 'isToldAsJoin' } },
  async (library) => {
    const outside = new Outside();
    outside.refuse = (event) => (event.includes('joined') ? 'Throttled' : undefined);
    const report = await outside.fanOut(
      recordsOf(join('a'), publish('limits', 1), change('a', { version: 2 })),
      library,
    );
    const isTold = JSON.stringify(outside.events).includes('member-joined');
    return { isToldAsJoin: isTold, retriesFromJoin: failuresOf(report)[0] === '100' };
  },
);

guarantee(
  'fan-out: changes from before the deployment are skipped, and a backlog is not',
  {
    without: {
      'history-announced': 'skipsHistory',
      'backlog-taken-for-history': 'announcesBacklog',
    },
  },
  async (library) => {
    const records = recordsOf(publish('limits', 1));
    const madeMs = madeMsOf(records);
    const countMessages = async (sinceMs: number) => {
      const outside = new Outside();
      const options = { ...OPTIONS, sinceMs, nowMs: madeMs + 20 * 3_600_000 };
      await outside.fanOut(records, library, options);
      return outside.events.length + outside.hints.length;
    };
    return {
      skipsHistory: (await countMessages(madeMs + 1_000)) === 0,
      announcesBacklog: (await countMessages(madeMs)) === 2,
    };
  },
);

test('a change after the deployment is sent, although the join before it is history', async () => {
  const [joined = {}, changed] = recordsOf(join('a'), change('a', { version: 2 }));
  const ApproximateCreationDateTime = 1_700_000_009;
  const later = { ...changed, dynamodb: { ...changed?.dynamodb, ApproximateCreationDateTime } };
  const outside = new Outside();
  const options = { ...OPTIONS, sinceMs: madeMsOf([later]) };
  await outside.fanOut([joined, later], present, options);
  expect(outside.events).toMatchObject([{ type: 'group.member-changed' }]);
});

describe('the sentinel', () => {
  const groupsIn = async (...writes: readonly Written[]) => {
    const started: string[] = [];
    const sendStart = async (watched: Watched) => {
      started.push(Object.values(watched).join('/'));
    };
    const putEvents = async () => Array.from({ length: 10 }, () => undefined);
    const report = await present.fanOut(recordsOf(...writes), { putEvents, sendStart }, OPTIONS);
    expect(report.started).toBe(started.length);
    return started;
  };

  test('gets one message for all joins of a group', async () => {
    expect(await groupsIn(join('a'), join('b'), publish('x', 1))).toEqual(['photos/resizers']);
    expect(await groupsIn(join('a'), change('a', { version: 2 }))).toEqual(['photos/resizers']);
  });

  test('gets no message if members change or leave', async () => {
    expect(await groupsIn(change('a', { version: 2 }), leave('b'), join('c'), leave('c'))).toEqual(
      [],
    );
  });

  test('hears of a rollout only while that runs towards 100%', async () => {
    const rolling = (name: string, change: object) => {
      const { key, after } = publish(name, 2);
      const steps = [10, 100].map((percent) => ({ percent, forMs: 60_000 }));
      const rollout = JSON.stringify({ steps, state: 'running', pausedMs: 0, ...change });
      return { ...publish(name, 2), key, after: { ...after, rollout } };
    };
    const others = [{ state: 'paused' }, { state: 'aborted' }, { pausedMs: 60_000 }];
    const writes = others.map((change, index) => rolling(`other-${index}`, change));
    expect(await groupsIn(rolling('limits', {}), ...writes)).toEqual(['photos/limits']);
  });

  test('gets the message again if it could not be sent', async () => {
    const sinks = {
      putEvents: async () => [undefined, undefined],
      sendStart: () => Promise.reject(new Error('no queue')),
    };
    const records = recordsOf(publish('x', 1), join('a'));
    const clock = new VirtualClock();
    const report = await clock.run(present.fanOut(records, sinks, { ...OPTIONS, clock }));
    expect([failuresOf(report), report.failure]).toEqual([['101'], 'Error: no queue']);
  });
});

guarantee(
  'fan-out: a batch that waits for the sentinel comes again with all joins of the group',
  { without: 'start-retried-from-the-last-join' },
  async (library) => {
    const away = () => Promise.reject(new Error('away'));
    const sinks = { putEvents: async () => [], sendStart: away, parkStart: away };
    const clock = new VirtualClock();
    const options = { ...OPTIONS, eventTypes: [], clock };
    const report = await clock.run(library.fanOut(recordsOf(join('a'), join('b')), sinks, options));
    return failuresOf(report)[0] === '100';
  },
);

describe('a target that fails', () => {
  /** One environment with a healthy bus, whose other targets do what `respond` says. */
  function environment(respond: (clock: VirtualClock) => Promise<void>) {
    const [clock, memory] = [new VirtualClock(), new FanOutMemory()];
    const got: string[] = [];
    const state = { got, isFailing: true, isBusFailing: false };
    const target = (name: string) => async () => {
      if (state.isFailing) await respond(clock);
      got.push(name);
    };
    const sinks: present.Sinks = {
      putEvents: async (entries) => entries.map(() => (state.isBusFailing ? 'Slow' : undefined)),
      sendHint: target('hint'),
      sendStart: target('start'),
      parkStart: async () => void got.push('parked'),
    };
    async function deliver(writes: readonly Written[], nowMs = 0) {
      const beganMs = clock.monotonicMs();
      const options = { ...OPTIONS, clock, memory, nowMs };
      const report = await clock.run(present.fanOut(recordsOf(...writes), sinks, options));
      return { held: failuresOf(report), tookMs: clock.monotonicMs() - beganMs };
    }
    return Object.assign(state, { deliver });
  }
  const refuse = () => Promise.reject(new Error('denied'));

  test('silently delays one batch by four seconds, and later ones by a fifth of a second', async () => {
    const { deliver, got } = environment((clock) => sleep(clock, 3_600_000));
    expect(await deliver([publish('a', 1), join('a')])).toEqual({ held: [], tookMs: 4_000 });
    expect(await deliver([publish('b', 1), join('b')])).toEqual({ held: [], tookMs: 200 });
    expect(got).toEqual(['parked', 'parked']);
  });

  test.each([
    [29_000, ['parked', 'start', 'hint']],
    [31_000, ['parked', 'start']],
  ])('and is back after %i ms gets %j with the next batch', async (laterMs, expected) => {
    const world = environment(refuse);
    await world.deliver([publish('a', 1), join('a')]);
    world.isFailing = false;
    await world.deliver([], laterMs);
    await world.deliver([], laterMs);
    expect(world.got).toEqual(expected);
  });

  test('repeats neither hints nor starts if it is the bus', async () => {
    const world = Object.assign(environment(refuse), { isFailing: false, isBusFailing: true });
    for (const _ of [1, 2, 3]) {
      expect((await world.deliver([publish('a', 1), join('a')])).held).toEqual(['100']);
    }
    expect(world.got).toEqual(['start', 'hint']);
  });
});

test('the lag is the age of the oldest change', async () => {
  const [a, b] = recordsOf(publish('a', 1), publish('b', 1));
  const later = { ...b, dynamodb: { ...b?.dynamodb, ApproximateCreationDateTime: 1_700_000_009 } };
  const lagOf = async (records: readonly StreamRecord[], nowMs: number) =>
    (await new Outside().fanOut(records, present, { ...OPTIONS, nowMs })).lagMs;
  expect(await lagOf([later, a ?? {}], 1_700_000_010_000)).toBe(10_000);
  expect(await lagOf([], 0)).toBeUndefined();
});
