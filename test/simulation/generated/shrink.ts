import type { Arbitrary, Random, Value } from 'fast-check';
import * as fc from 'fast-check';
import type { Actor, Body, Program, Step } from './program.ts';

/**
 * Shrinks programs by their structure. fast-check alone would shorten lists and numbers, but never
 * replace a step with the steps inside it, and that is what makes a program readable.
 */
export class ShrinkingPrograms extends fc.Arbitrary<Program> {
  readonly #programs: Arbitrary<Program>;

  constructor(programs: Arbitrary<Program>) {
    super();
    this.#programs = programs;
  }

  generate(random: Random): Value<Program> {
    return new fc.Value(this.#programs.generate(random, undefined).value, undefined);
  }

  canShrinkWithoutContext(_value: unknown): _value is Program {
    return false;
  }

  shrink(program: Program): IteratorObject<Value<Program>> {
    const lists = smallerLists(program.actors, smallerActors);
    return lists.map((actors) => new fc.Value({ ...program, actors }, undefined));
  }
}

/** Leaves out an element, or replaces it with any number of others. */
function* smallerLists<Element>(
  list: readonly Element[],
  replacements: (element: Element) => Iterable<readonly Element[]>,
): Generator<readonly Element[]> {
  for (const at of list.keys()) yield list.toSpliced(at, 1);
  for (const [at, element] of list.entries()) {
    for (const others of replacements(element)) yield list.toSpliced(at, 1, ...others);
  }
}

function* smallerActors(actor: Actor): Generator<readonly Actor[]> {
  const { platform } = actor;
  const smallerTasks = smallerLists(actor.tasks, function* (task) {
    for (const body of smallerBodies(task.body)) yield [{ ...task, body }];
    if (task.atMs > 0) yield [{ ...task, atMs: 0 }];
  });
  for (const tasks of smallerTasks) yield [{ ...actor, tasks }];
  for (const plainer of withDefaults(actor, { isFlaky: false, leaseMs: undefined }))
    yield [plainer];
  if (platform.kind === 'service') return;
  yield [{ ...actor, platform: { kind: 'service' } }];
  const usual = { variant: 'plain', isWrapped: true, timeoutMs: 30_000, killLateMs: 0 };
  for (const plainer of withDefaults(platform, usual)) yield [{ ...actor, platform: plainer }];
}

function smallerBodies(body: Body): Generator<Body> {
  return smallerLists(body, smallerSteps);
}

const USUAL_OPTIONS = {
  onAbort: 'ignores',
  isReentrant: false,
  isTry: false,
  isForgotten: false,
  isRepeatable: false,
  isImmediate: false,
  isAwaited: true,
  hasSignal: false,
  hasFixedId: false,
  stays: false,
  overlap: false,
  throws: false,
  afterMs: 0,
  timeoutMs: undefined,
};

function* smallerSteps(step: Step): Generator<Body> {
  if ('body' in step) {
    yield step.body;
    for (const body of smallerBodies(step.body)) yield [{ ...step, body }];
  }
  if ('branches' in step) {
    yield* step.branches;
    for (const [at, branch] of step.branches.entries()) {
      for (const body of smallerBodies(branch)) {
        yield [{ ...step, branches: step.branches.with(at, body) }];
      }
    }
  }
  if ('operations' in step) {
    const smaller = smallerLists(step.operations, (operation) =>
      withDefaults(operation, USUAL_OPTIONS).map((plainer) => [plainer]),
    );
    for (const operations of smaller) yield [{ ...step, operations }];
  }
  for (const plainer of withDefaults(step, USUAL_OPTIONS)) yield [plainer];
}

/** Returns a copy for each field that is not at its default yet. */
function withDefaults<Node extends object>(node: Node, defaults: object): Node[] {
  return Object.entries(defaults)
    .filter(([name, value]) => name in node && node[name as keyof Node] !== value)
    .map(([name, value]) => ({ ...node, [name]: value }));
}
