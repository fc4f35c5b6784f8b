import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';
import { kind, record } from './generate.ts';
import { type Body, type Program, READS, type Resource, type Step, VARIANTS } from './program.ts';

/**
 * All code takes what it needs in this order, background work included. So it never deadlocks, and
 * never asks for a lock that a function around it has.
 */
const ORDER = ['lasting', 'leader', 'a', 'album', 'queue', 'b', 'permit', 'brief'] as const;

/** What surrounds a step. */
interface Place {
  readonly depth: number;
  /** Index of the first entry of {@link ORDER} that the step may take. */
  readonly rank: number;
  /** A poller repeats the step, so its work is short. */
  readonly isRepeated: boolean;
}

const DEPTH_MAX = 4;
const of = fc.constantFrom;
const bodies = new Map<string, Arbitrary<Body>>();

/** Programs that follow the manual, on a healthy table. */
export function carefulPrograms(): Arbitrary<Program> {
  return fc.oneof({ weight: 2, arbitrary: services() }, { weight: 1, arbitrary: handlers() });
}

/** A function whose handlers prefetch, memoize, refresh in the background, and return early. */
function handlers(): Arbitrary<Program> {
  const work = record({ kind: kind('work'), ms: of(0, 3, 15, 100), onAbort: of('ignores') });
  const exit = of<Step>({ kind: 'return' }, { kind: 'throw' });
  const read = record({
    kind: of('prefetch', 'memoize', 'refresh'),
    read: of(...READS),
    timeoutMs: of(undefined, undefined, 0, 2_000),
    body: fc.array(fc.oneof(work, exit), { maxLength: 2 }),
  });
  // Freezes around the timeouts of a request, a call, an invocation, and the retries.
  const gapMs = of(10, 60, 300, 990, 1_990, 2_600, 8_000, 60_000);
  const task = record({ gapMs, body: fc.array(read, { minLength: 1, maxLength: 2 }) });
  const tasks = fc.array(task, { minLength: 2, maxLength: 8 }).map((all) => {
    let atMs = 0;
    return all.map(({ gapMs, body }) => {
      atMs += gapMs;
      return { atMs, body };
    });
  });
  const platform = record({
    kind: of('function'),
    variant: of(...VARIANTS),
    isWrapped: of(true, true, false),
    timeoutMs: of(3_000, 30_000),
    killLateMs: of(0),
  });
  const actor = record({ platform, leaseMs: of(undefined), isFlaky: of(false), tasks });
  return record({ isCareful: of(true), actors: fc.tuple(actor) });
}

function services(): Arbitrary<Program> {
  const task = record({
    atMs: of(0, 0, 10, 100, 1_000),
    body: bodyAt({ depth: 0, rank: 0, isRepeated: false }),
  });
  const actor = record({
    platform: of({ kind: 'service' } as const),
    leaseMs: of(undefined, undefined, 3_000),
    isFlaky: of(false),
    tasks: fc.array(task, { minLength: 1, maxLength: 2 }),
  });
  return record({ isCareful: of(true), actors: fc.array(actor, { minLength: 1, maxLength: 2 }) });
}

/** Built on first use, because most places never come up in a short run. */
function bodyAt(place: Place): Arbitrary<Body> {
  return fc.constant([place.depth, place.rank, place.isRepeated].join()).chain((key) => {
    const body = bodies.get(key) ?? fc.array(stepAt(place), { minLength: 1, maxLength: 2 });
    bodies.set(key, body);
    return body;
  });
}

function stepAt(place: Place): Arbitrary<Step> {
  const { depth, rank, isRepeated } = place;
  const ms = isRepeated ? of(0, 20, 300) : of(0, 20, 50, 300, 1_500, 4_000, 12_000, 40_000);
  const work = record({ kind: kind('work'), ms, onAbort: of('ignores') });
  // The deeper, the more leaves, so that programs stay small.
  const leaves = [
    { weight: 1 + 12 * depth, arbitrary: work },
    { weight: isRepeated ? 0 : depth, arbitrary: of<Step>({ kind: 'throw' }) },
  ];
  if (depth === DEPTH_MAX) return fc.oneof(...leaves);
  const body = bodyAt({ ...place, depth: depth + 1 });
  const timer = record({
    kind: kind('timebox'),
    ms: of(10, 200, 2_000),
    throws: fc.boolean(),
    body,
  });
  // Background work matters under a lock.
  const habit = rank === 0 ? 1 : 4;
  return fc.oneof(
    ...leaves,
    { weight: habit, arbitrary: record({ kind: kind('detach'), body }) },
    { weight: habit, arbitrary: record({ kind: kind('emit'), body }) },
    { weight: habit, arbitrary: timer },
    { weight: 2, arbitrary: record({ kind: kind('all'), branches: fc.tuple(body, body) }) },
    { weight: 1, arbitrary: record({ kind: kind('batch'), body }) },
    { weight: 1, arbitrary: record({ kind: kind('catch'), body }) },
    ...ORDER.slice(rank).map((name) => ({ weight: 4, arbitrary: taking(name, place) })),
  );
}

function taking(name: (typeof ORDER)[number], place: Place): Arbitrary<Step> {
  const inside = { ...place, depth: place.depth + 1, rank: ORDER.indexOf(name) + 1 };
  const body = bodyAt(inside);
  if (name === 'queue') return record({ kind: kind('enqueue'), body });
  const limit = of(undefined);
  if (name === 'lasting' || name === 'brief') {
    return record({ kind: kind('once'), key: of(name), limit, body });
  }
  const resource: Arbitrary<Resource> = name === 'album' ? of('read', 'write') : of(name);
  const using = record({ kind: kind('using'), resource, isReentrant: of(false), limit, body });
  if (place.depth > 0) return using;
  const round = bodyAt({ ...inside, depth: DEPTH_MAX - 2, isRepeated: true });
  const poll = record({ kind: kind('poll'), resource, ms: of(0, 100, 1_000), body: round });
  return fc.oneof({ weight: 9, arbitrary: using }, { weight: 1, arbitrary: poll });
}
