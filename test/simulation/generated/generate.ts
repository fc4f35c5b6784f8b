import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';
import {
  type Actor,
  type Body,
  type Habit,
  type Limit,
  OPERATIONS,
  type Platform,
  type Program,
  type Resource,
  type Step,
  VARIANTS,
} from './program.ts';
import { type CarelessName, THEMES, type Theme } from './themes.ts';

type Kind = Exclude<Step, Habit>['kind'];

/** What surrounds a step. */
interface Place {
  readonly depth: number;
  readonly isService: boolean;
  /** Others may wait for this code, so it limits its own waits: programs must not deadlock. */
  readonly isBlocking?: boolean;
  /** Resource of the innermost hold. */
  readonly held?: Resource | undefined;
  readonly isQueued?: boolean;
  readonly isJob?: boolean;
  readonly isMember?: boolean;
}

const DEPTH_MAX = 3;
const LEAVES = { work: 12, throw: 2, return: 1 };
const COMBINATORS = { all: 3, race: 2, allSettled: 1, detach: 2, batch: 1, catch: 1, enqueue: 1 };
const FLAT: readonly Kind[] = [
  'work',
  'throw',
  'return',
  'close',
  'stop',
  'export',
  'fault',
  'update',
  'leave',
  'keep',
];

/** Calls that leave work in the background when they fail. */
const TARGETS: readonly Kind[] = [
  'upgrade',
  'downgrade',
  'export',
  'adopt',
  'close',
  'join',
  'update',
  'leave',
];

const of = fc.constantFrom;
const rarely = of(false, false, false, true);
export const kind = <const Some extends Step['kind']>(name: Some) => fc.constant(name);
export const record = <Fields>(model: { [Name in keyof Fields]: Arbitrary<Fields[Name]> }) =>
  fc.record(model, { noNullPrototype: true }) as Arbitrary<Fields>;

/** Around the times that matter: a request, the second after a throw, a deadline, a lease. */
const workMs = of(0, 5, 20, 50, 50, 300, 300, 300, 700, 1_500, 1_500, 4_000, 12_000, 22_000);
const startMs = of(0, 0, 0, 10, 30, 100, 400, 1_000, 3_100, 6_000, 16_000);

const functions: Arbitrary<Platform> = record({
  kind: fc.constant('function' as const),
  variant: of(...VARIANTS, 'overlapping'),
  isWrapped: of(true, true, true, true, false),
  timeoutMs: of(1_000, 3_000, 3_000, 30_000, 30_000),
  killLateMs: of(0, 5, 100),
});

const fault: Arbitrary<Step> = record({
  kind: kind('fault'),
  fault: of('outage', 'outage', 'outage', 'lost-responses', 'late-copies', 'pause', 'kill'),
  afterMs: of(0, 0, 0, 4, 12, 100, 2_000),
  ms: fc.oneof(
    of(300, 2_000, 20_000),
    fc.integer({ min: 50, max: 100 }).map((n) => 100 * n),
  ),
});

/** Just outlasts the retries of the next call. */
const outage: Arbitrary<Step> = record({
  kind: kind('fault'),
  fault: of('outage', 'outage', 'lost-responses'),
  afterMs: of(0),
  ms: fc.integer({ min: 60, max: 100 }).map((n) => 100 * n),
});

const moment: Arbitrary<Step> = record({
  kind: kind('work'),
  ms: of(300, 700),
  onAbort: of('ignores'),
});

/** Begins between the requests of a join, and may also outlast the leave that undoes the join. */
const outageInJoin: Arbitrary<Step> = record({
  kind: kind('fault'),
  fault: of('outage', 'lost-responses'),
  afterMs: fc.integer({ min: 5, max: 50 }),
  ms: of(2_000, 8_000, 9_000, 16_000, 18_000),
});

const clockJump: Arbitrary<Step> = record({
  kind: kind('fault'),
  fault: of('clock-jump'),
  afterMs: of(0),
  ms: of(2_000, 12_000, 60_000, 60_000),
});

const keep: Arbitrary<Step> = fc.constant({ kind: 'keep' });

/** Lasts until holds are bound to the session, and mostly until their own leases are over. */
const untilBound: Arbitrary<Step> = record({
  kind: kind('work'),
  ms: of(6_000, 22_000, 26_000),
  onAbort: of('ignores'),
});

/** A reentrant call outlasts `closeTimeoutMs`, so its bound hold is left to its lease. */
const abandonedHold: Arbitrary<Step> = fc
  .tuple(of('a', 'read', 'write', 'permit'), untilBound)
  .map(([resource, work]): Step => {
    const limit = { by: 'timeoutMs', ms: 20_000 } as const;
    const using = { kind: 'using', resource, isReentrant: true, limit } as const;
    const inner: Step = { ...using, body: [{ kind: 'work', ms: 22_000, onAbort: 'ignores' }] };
    return { ...using, body: [work, { kind: 'detach', body: [inner] }] };
  });

/** Ends a call between two of its requests, or in an outage. */
const writeLimit: Arbitrary<Limit | undefined> = fc.oneof(
  fc.constant(undefined),
  record({ by: of('timeoutMs', 'signal'), ms: of(10, 25, 200, 2_000, 20_000) }),
);

const transact: Arbitrary<Step> = record({
  kind: kind('transact'),
  hasSignal: rarely,
  operations: fc.array(
    record({ call: of(...OPERATIONS, 'put', 'claim'), isAwaited: fc.boolean() }),
    { minLength: 1, maxLength: 4 },
  ),
});

/** Programs of the given themes. Half of them run without any fault. */
export function carelessPrograms(themes: readonly CarelessName[]): Arbitrary<Program> {
  const grammars = themes.flatMap((name) => [
    new Grammar(THEMES[name], { hasFaults: false }),
    new Grammar(THEMES[name], { hasFaults: true }),
  ]);
  return fc.oneof(...grammars.map((grammar) => grammar.programs()));
}

class Grammar {
  readonly #theme: Theme;
  readonly #hasFaults: boolean;
  readonly #bodies = new Map<string, Arbitrary<Body>>();

  constructor(theme: Theme, { hasFaults }: { readonly hasFaults: boolean }) {
    this.#theme = theme;
    this.#hasFaults = hasFaults;
  }

  programs(): Arbitrary<Program> {
    const weight = this.#theme.functions;
    const actor = fc.oneof(
      { weight: 4 - weight, arbitrary: this.#actor(fc.constant({ kind: 'service' }), true) },
      { weight, arbitrary: this.#actor(functions, false) },
    );
    return record({
      actors: fc.array(actor, { minLength: 1, maxLength: this.#theme.actorsMax ?? 3 }),
    });
  }

  #actor(platform: Arbitrary<Platform>, isService: boolean): Arbitrary<Actor> {
    const task = record({ atMs: startMs, body: this.#body({ depth: 0, isService }) });
    return record({
      platform,
      leaseMs: of(...(this.#theme.leasesMs ?? [undefined, undefined, 3_000])),
      isFlaky: this.#hasFaults ? rarely : fc.constant(false),
      tasks: fc.array(task, { minLength: 1, maxLength: isService ? 2 : 3 }),
    });
  }

  /** Built on first use, because most places never come up in a short run. */
  #body(place: Place): Arbitrary<Body> {
    const { depth, isService, isBlocking, held, isQueued, isJob, isMember } = place;
    const key = [depth, isService, isBlocking, held, isQueued, isJob, isMember].join();
    return fc.constant(key).chain(() => {
      const body =
        this.#bodies.get(key) ??
        fc.array(this.#steps(place), { minLength: 1, maxLength: 2 }).map((steps) => steps.flat());
      this.#bodies.set(key, body);
      return body;
    });
  }

  /** Draws a step, and perhaps others that prepare it. */
  #steps(place: Place): Arbitrary<Body> {
    const fault = this.#hasFaults ? 3 : 0;
    const weights = Object.entries({ ...LEAVES, ...COMBINATORS, fault, ...this.#theme.steps });
    const choices = (weights as [Kind, number][])
      .filter(([name, weight]) => weight > 0 && fits(name, place, this.#theme))
      .map(([name, weight]) => {
        const step = this.#stepOfKind(name, place);
        return {
          // The deeper, the more leaves, so that programs stay small.
          weight: FLAT.includes(name) ? weight * (1 + place.depth) : weight * 2,
          arbitrary: this.#surround(name, step, place),
        };
      });
    return fc.oneof(...choices);
  }

  /** Chance alone would rarely aim a fault at a call, or let a member leave a session in use. */
  #surround(name: Kind, step: Arbitrary<Step>, place: Place): Arbitrary<Body> {
    const alone = fc.tuple(step);
    const others: Arbitrary<Body>[] = [];
    if (this.#hasFaults && TARGETS.includes(name)) others.push(fc.tuple(outage, step, moment));
    if (this.#hasFaults && place.isService && name === 'join') {
      others.push(fc.tuple(keep, outageInJoin, step));
    }
    if (place.isMember && (name === 'leave' || name === 'close')) {
      const sharing = place.isService && !place.held ? [keep, untilBound] : [untilBound];
      const faults = this.#hasFaults ? [[outage], [clockJump]] : [[]];
      others.push(...faults.map((aimed) => fc.tuple(...sharing, ...aimed, step, moment)));
      if (!place.held) others.push(fc.tuple(abandonedHold, step));
    }
    return others.length === 0 ? alone : fc.oneof(alone, ...others);
  }

  #stepOfKind(name: Kind, place: Place): Arbitrary<Step> {
    const inner = (changes: Partial<Place> = {}) =>
      this.#body({ ...place, depth: place.depth + 1, ...changes });
    const holding = (held: Resource | undefined) => inner({ held, isBlocking: true });
    switch (name) {
      case 'work':
        return record({
          kind: kind(name),
          ms: workMs,
          onAbort: of('ignores', 'ignores', 'returns', 'throws'),
        });
      case 'throw':
      case 'return':
      case 'export':
      case 'releaseExport':
      case 'keep':
        return fc.constant({ kind: name });
      case 'close':
      case 'stop':
      case 'leave':
        return record({ kind: kind(name), isAwaited: fc.boolean() });
      case 'catch':
      case 'detach':
      case 'batch':
        return record({ kind: kind(name), body: inner() });
      case 'enqueue': {
        const body = inner({ isQueued: true, isBlocking: true, isJob: false });
        return record({ kind: kind(name), body });
      }
      case 'all':
      case 'race':
      case 'allSettled':
        return record({ kind: kind(name), branches: fc.tuple(inner(), inner()) });
      case 'using':
      case 'acquire':
      case 'end':
        return fc.oneof(
          ...this.#theme.resources.map((each) => holdStep(name, each, place, holding(each))),
        );
      case 'upgrade':
      case 'downgrade':
        return record({ kind: kind(name), body: holding(name === 'upgrade' ? 'write' : 'read') });
      case 'adopt':
        return record({ kind: kind(name), isRepeatable: rarely, body: holding('a') });
      case 'once': {
        const key = of('lasting', 'lasting', 'brief');
        return record({ kind: kind(name), key, limit: limit(place), body: holding(undefined) });
      }
      case 'schedule': {
        const body = inner({ isJob: true, isBlocking: true });
        return record({ kind: kind(name), overlap: fc.boolean(), ms: of(7_000, 14_000), body });
      }
      case 'join':
        return join(inner({ isMember: true }));
      case 'update':
        return record({ kind: kind(name), limit: writeLimit });
      case 'transact':
        return transact;
      case 'fault':
        return fault;
    }
  }
}

function fits(name: Kind, place: Place, { depthMax = DEPTH_MAX }: Theme): boolean {
  const { depth, held, isService, isBlocking, isQueued, isJob, isMember } = place;
  if (depth >= depthMax && !FLAT.includes(name) && name !== 'transact') return false;
  const needs: Partial<Record<Kind, boolean | undefined>> = {
    upgrade: held === 'read',
    downgrade: held === 'write',
    export: held !== undefined && ['a', 'b', 'permit', 'permits', 'slot'].includes(held),
    enqueue: !isQueued,
    schedule: isService && !isBlocking,
    stop: isJob,
    update: isMember,
    leave: isMember,
    keep: isService,
  };
  return !(name in needs) || needs[name] === true;
}

function limit({ isBlocking }: Place): Arbitrary<Limit | undefined> {
  const some = record({ by: of('timeoutMs', 'signal'), ms: of(10, 200, 2_000, 2_000, 20_000) });
  return isBlocking ? some : fc.oneof(fc.constant(undefined), fc.constant(undefined), some);
}

function join(body: Arbitrary<Body>): Arbitrary<Step> {
  return record({ kind: kind('join'), hasFixedId: rarely, stays: rarely, limit: writeLimit, body });
}

function holdStep(
  name: 'using' | 'acquire' | 'end',
  resource: Resource,
  place: Place,
  body: Arbitrary<Body>,
): Arbitrary<Step> {
  if (name === 'end') {
    return record({ kind: kind(name), resource: of(resource), isImmediate: fc.boolean() });
  }
  if (name === 'using') {
    const isReentrant = place.held === undefined ? rarely : of(true, true, false);
    return record({
      kind: kind(name),
      resource: of(resource),
      isReentrant: resource === 'slot' ? of(false) : isReentrant,
      limit: resource === 'slot' ? of(undefined) : limit(place),
      body,
    });
  }
  return record({
    kind: kind('acquire'),
    resource: of(resource),
    isTry: rarely,
    isForgotten: rarely,
    limit: limit(place),
    body,
  });
}
