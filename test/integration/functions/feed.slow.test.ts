/** The contract of events, on random histories. `HOLDFAST_SEEDS=2500` tries more of them. */
import { expect, test } from 'vitest';
import { DETAIL_TYPES, type DetailType } from '../../../functions/events.ts';
import type { EventEntry } from '../../../functions/fanout/entries.ts';
import { expectFound } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import type { Fact } from '../../simulation/checkers/consumer.ts';
import { propertySeed } from '../../support/runner/seed.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';
import { consume } from './change-scene.ts';
import { deliver, playHistory } from './feed.ts';
import { playRollouts } from './rollout-feed.ts';
import { checkSideFaults } from './side-faults.ts';

const SEEDS = wholeNumber('HOLDFAST_SEEDS', process.env.HOLDFAST_SEEDS || 10);
const CONTROL_SEEDS_MAX = 60;

type History = Awaited<ReturnType<typeof playHistory>>;

function lastStates(facts: readonly Fact[]): Map<string, string | undefined> {
  return new Map(facts.map(({ subject, state }) => [subject, state]));
}

/** A subscriber that skips outdated events must end with a copy of the table. */
function* checkCopy({ scene }: History, events: readonly EventEntry[]) {
  const copy = lastStates(consume(scene.scramble(events)));
  for (const [subject, state] of lastStates(scene.table)) {
    if (copy.get(subject) !== state) yield `the copy of ${subject} differs`;
  }
}

/** A subscriber to one type must hear of each start that lasts, and of the last change after it. */
function* checkSingleTypes(history: History, events: readonly EventEntry[]) {
  const { scene, living, leader } = history;
  const details = events.map(({ DetailType, Detail }) => ({ DetailType, ...JSON.parse(Detail) }));
  const has = (fields: object) =>
    details.some((detail) => Object.entries(fields).every(([name, is]) => detail[name] === is));
  for (const member of living) {
    const version = Number(lastStates(scene.table).get(`member ${member}`)?.split(' ')[1]);
    if (!has({ DetailType: 'group.member-joined', member })) yield 'a join is missing';
    if (version === 1 || has({ DetailType: 'group.member-changed', member, version })) continue;
    yield 'the last change is missing';
  }
  if (leader === undefined) return;
  const { term, hasProclaimed } = leader;
  if (!has({ term, change: 'elected' })) yield 'an election is missing';
  if (hasProclaimed && !has({ term, change: 'proclaimed' })) yield 'a proclamation is missing';
}

/** With `eventTypes`, only those are sent and paid for, while hints and the sentinel work on. */
async function* checkChosenTypes(library: Library, { scene, living }: History) {
  const { random } = scene;
  const eventTypes = DETAIL_TYPES.filter(() => random.chance(0.3));
  const hasHints = random.chance(0.5);
  const { records, events, hinted, starts } = await deliver(library, scene, {
    eventTypes,
    hasHints,
  });
  const sent = new Set(events.map(({ DetailType }) => DetailType as DetailType));
  if ([...sent].some((type) => !eventTypes.includes(type))) yield 'an unwanted type is sent';
  const hasLocks = records.some(({ dynamodb }) => JSON.stringify(dynamodb?.Keys).includes('#lock'));
  if (hasLocks && !eventTypes.includes('lock.released')) yield 'a lock invokes the function';
  if (living.length > 0 && starts === 0) yield 'the sentinel is not started';
  const truth = lastStates(scene.table);
  const copy = lastStates(consume(scene.scramble(events)));
  const revision = truth.get('config');
  if (hasHints && revision !== hinted.get('config')?.toString()) yield 'a hint is missing';
  const subjects = { 'config.changed': 'config', 'leader.changed': 'leader' } as const;
  for (const [type, subject] of Object.entries(subjects)) {
    const isWanted = eventTypes.includes(type as DetailType);
    if (isWanted && copy.get(subject) !== truth.get(subject)) yield `${type} is missing`;
  }
}

async function play(library: Library, seed: number) {
  const history = await playHistory(library, seed);
  const { events, notes } = await deliver(library, history.scene, { hasHints: false });
  const violations = [...checkCopy(history, events), ...checkSingleTypes(history, events)];
  for await (const violation of checkChosenTypes(library, history)) violations.push(violation);
  const hasMembers = history.living.length > 0;
  for await (const violation of checkSideFaults(library, history.scene, { hasMembers })) {
    violations.push(violation);
  }
  return { violations, events, notes };
}

test('subscribers end with the state of the table, whatever the batches and refusals', {
  timeout: 30_000 + 1_000 * SEEDS,
}, async () => {
  captureWarnings();
  const [library, first] = [await loadLibrary(), propertySeed()];
  const kinds = new Set<string>();
  for (let seed = first; seed < first + SEEDS; seed += 1) {
    const { violations, events, notes } = await play(library, seed);
    expect(violations, `seed ${seed}`).toEqual([]);
    for (const { DetailType, Detail } of events) kinds.add(JSON.parse(Detail).cause ?? DetailType);
    if (notes > 0) kinds.add('a note');
  }
  const others = DETAIL_TYPES.filter((type) => type !== 'group.member-left');
  expect(kinds).toEqual(new Set([...others, 'left', 'expired', 'a note']));
});

test.each([
  ['first-change-told', 1, /the copy of .* differs/],
  ['departure-repeats-a-number', 1, /the copy of member \w+ differs/],
  ['leader-numbered-by-term', 9, /the copy of leader differs/],
  ['refused-events-forgotten', 3, /the copy of .* differs/],
  ['batch-retried-from-the-last-failure', 1, /the copy of .* differs/],
  ['dropped-events-only-counted', 3, /the copy of .* differs/],
  ['note-too-long-for-a-request', 6, /the copy of .* differs/],
  ['join-told-as-change', 1, /a join is missing/],
  ['change-told-as-join', 1, /the last change is missing/],
  ['unwanted-type-sent', 1, /an unwanted type is sent/],
  ['unwanted-releases-delivered', 1, /a lock invokes the function/],
  ['sentinel-filtered-out', 12, /the sentinel is not started/],
  ['hints-filtered-out', 4, /a hint is missing/],
  ['hint-holds-up-the-stream', 1, /events wait for another target/],
  ['start-holds-up-the-stream', 1, /events wait for another target/],
  ['refused-hint-not-repeated', 1, /a refused hint is not sent again/],
  ['unparked-start-forgotten', 1, /a join is lost/],
  ['held-batch-repeats-its-events', 1, /an event is repeated/],
] as const)('the histories show the bug %s', async (bug, first, expected) => {
  captureWarnings();
  const library = await loadLibrary(bug);
  let found: string | undefined;
  // The first seed shows the bug today. A change of the library's requests can shift the histories.
  for (let seed = first; seed <= CONTROL_SEEDS_MAX && found === undefined; seed += 1) {
    found = (await play(library, seed)).violations.find((violation) => expected.test(violation));
  }
  expectFound(bug, found, expected);
});

test('a subscriber gets each rollout when it has reached 100%, and not before', {
  timeout: 30_000 + 1_000 * SEEDS,
}, async () => {
  captureWarnings();
  const [library, first] = [await loadLibrary(), propertySeed()];
  for (let seed = first; seed < first + SEEDS; seed += 1) {
    expect(await playRollouts(library, seed), `seed ${seed}`).toEqual([]);
  }
});

test.each([
  ['subscriber-switches-by-its-label', /gets a version before 100%/],
  ['rollout-announced-at-once', /gets a version before 100%/],
  ['rollout-unwatched', /never gets the new version/],
  ['parked-start-never-due', /never gets the new version/],
  ['sentinel-finishes-the-rollout', /cannot be aborted/],
] as const)('the rollouts show the bug %s', async (bug, expected) => {
  captureWarnings();
  const library = await loadLibrary(bug);
  let found: string | undefined;
  for (let seed = 1; seed <= CONTROL_SEEDS_MAX && found === undefined; seed += 1) {
    found = (await playRollouts(library, seed)).find((violation) => expected.test(violation));
  }
  expectFound(bug, found, expected);
});
