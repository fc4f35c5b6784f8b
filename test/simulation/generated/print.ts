import {
  type Acquire,
  type Actor,
  type Body,
  CRON,
  EXPORT_LEASE_MS,
  type Fault,
  GROUP,
  type Habit,
  KEEP_MS,
  type Limit,
  labelAt,
  type MemberStep,
  type Operation,
  PERMITS,
  type Poll,
  type Program,
  type ReadStep,
  type Resource,
  ROUNDS,
  SLOTS,
  type Step,
  type Transact,
  type Using,
} from './program.ts';

type Lines = readonly string[];

const SEMAPHORE = `semaphore(holdfast, 'pool', { permits: ${PERMITS} })`;

const RESOURCES: Record<Resource, string> = {
  a: "holdfast.lock('a')",
  b: "holdfast.lock('b')",
  'a+b': "locks(holdfast, ['a', 'b'])",
  read: "readWriteLock(holdfast, 'album').read",
  write: "readWriteLock(holdfast, 'album').write",
  permit: SEMAPHORE,
  permits: SEMAPHORE,
  slot: `slots(holdfast, 'workers', { size: ${SLOTS} })`,
  leader: "holdfast.election('chief')",
};

const OPERATIONS: Record<Operation['call'], string> = {
  put: "tx.put('items', newItem())",
  insert: "tx.insert('items', newItem())",
  'get-then-put': "tx.get('items', shared).then(() => tx.put('items', newItem()))",
  'for-each':
    "newItems.forEach(async (item) => { await tx.get('items', item); tx.put('items', item); })",
  'true-check': "tx.check('items', shared, () => true)",
  'false-check': "tx.check('items', shared, () => false)",
  claim: "tx.claim(users, 'zoe', { owner: newOwner() })",
  next: "tx.next(orders).then((number) => tx.put('items', newItem(number)))",
  guard: 'tx.guard(hold)',
  release: 'tx.release(hold)',
  'release-if-empty':
    "tx.get('items', queue).then((job) => job ?? meanwhileFilled(queue).then(() => tx.release(hold)))",
  sleep: 'sleep(50)',
  throw: 'fail()',
};

/** Returns the program as JavaScript for people to read. */
export function print({ actors }: Program): string {
  return actors.map((actor, at) => printActor(actor, labelAt(at)).join('\n')).join('\n\n');
}

function printActor({ platform, leaseMs, isFlaky, tasks }: Actor, label: string): Lines {
  const traits =
    platform.kind === 'service'
      ? ['a service']
      : [
          `a function (${platform.variant})`,
          platform.isWrapped ? 'in holdfast.handler()' : 'with beginInvocation()',
          `timeout ${platform.timeoutMs} ms`,
          platform.killLateMs > 0 && `killed ${platform.killLateMs} ms late`,
        ];
  const all = [...traits, leaseMs && `leases of ${leaseMs} ms`, isFlaky && 'on a flaky network'];
  const call = platform.kind === 'service' ? 'runAt' : 'invokeAt';
  return [
    `// ${label}: ${all.filter(Boolean).join(', ')}`,
    ...tasks.flatMap(({ atMs, body }) => block(`${call}(${atMs}, async () => {`, body, '});')),
  ];
}

function block(opening: string, body: Body, closing: string): Lines {
  if (body.length === 0) return [opening + closing];
  return [opening, ...indent(body.flatMap(printStep)), closing];
}

function indent(lines: Lines): Lines {
  return lines.map((line) => `  ${line}`);
}

function printStep(step: Step): Lines {
  if ('read' in step) return printRead(step);
  switch (step.kind) {
    case 'work': {
      const sleep = `await sleep(${step.ms}${step.onAbort === 'ignores' ? '' : ', hold?.signal'});`;
      return step.onAbort === 'throws' ? [sleep, 'hold?.signal.throwIfAborted();'] : [sleep];
    }
    case 'throw':
      return ['fail();'];
    case 'return':
      return ['return;'];
    case 'close':
      return [`${step.isAwaited ? 'await' : 'void'} holdfast.close();`];
    case 'stop':
      return [`${step.isAwaited ? 'await' : 'void'} running.stop();`];
    case 'catch':
      return block('try {', step.body, '} catch {}');
    case 'detach':
      return block('void (async () => {', step.body, '})().catch(log);');
    case 'enqueue':
      return block('await sharedQueue.add(async () => {', step.body, '});');
    case 'batch':
      return block('await Promise.all([1, 2].map(async () => {', step.body, '}));');
    case 'all':
    case 'race':
    case 'allSettled': {
      const branches = step.branches.flatMap((body) => block('(async () => {', body, '})(),'));
      return [`await Promise.${step.kind}([`, ...indent(branches), ']);'];
    }
    case 'emit':
    case 'timebox':
    case 'poll':
      return printHabit(step);
    case 'using':
      return printUsing(step);
    case 'acquire':
      return printAcquire(step);
    case 'keep':
      return ['await holdfast.lock(newName()).acquire(); // never releases it'];
    case 'join':
    case 'update':
    case 'leave':
      return printMemberStep(step);
    case 'upgrade':
      return printHeld('await hold.tryUpgrade().catch(log)', step.body);
    case 'downgrade':
      return printHeld('await hold.downgrade()', step.body);
    case 'export':
      return [`lastExport = await exportHold(hold, { leaseMs: ${EXPORT_LEASE_MS} });`];
    case 'releaseExport':
      return ['await releaseExport(holdfast, lastExport);'];
    case 'adopt': {
      const options = printOptions(step.isRepeatable && 'repeatable: true');
      return printHeld(`await adopt(holdfast, lastExport${options})`, step.body);
    }
    case 'end': {
      const options = printOptions(step.isImmediate && 'immediate: true');
      return [`await ${RESOURCES[step.resource]}.end(firstHolder.id${options});`];
    }
    case 'once': {
      const options = printOptions(`keepMs: ${KEEP_MS[step.key]}`, printLimit(step.limit));
      return block(
        `await once(holdfast, '${step.key}', async (hold) => {`,
        step.body,
        `}${options});`,
      );
    }
    case 'schedule': {
      const opening = `const running = schedule(holdfast, 'job', '${CRON}', async (hold) => {`;
      const job = block(opening, step.body, `}${printOptions(step.overlap && 'overlap: true')});`);
      return [...job, `await sleep(${step.ms});`, 'await running.stop();'];
    }
    case 'transact':
      return printTransact(step);
    case 'fault':
      return printFault(step);
  }
}

function printFault({ fault, afterMs, ms }: Fault): Lines {
  const size = fault !== 'kill' && `${fault === 'clock-jump' ? 'byMs' : 'forMs'}: ${ms}`;
  return [`strikeOnce('${fault}'${printOptions(`afterMs: ${afterMs}`, size)});`];
}

/** `withMember` stands for `try { ... } finally { ... }`. */
function printMemberStep(step: MemberStep): Lines {
  if (step.kind === 'leave') return [`${step.isAwaited ? 'await' : 'void'} member?.leave();`];
  if (step.kind === 'update') {
    return [`await member?.update({ weight: 2 }${printOptions(printLimit(step.limit))});`];
  }
  const options = printOptions(step.hasFixedId && "id: 'server'", printLimit(step.limit));
  const made = `await group(holdfast, '${GROUP}').join(${options.slice(2)})`;
  const closing = step.stays ? '}); // stays in the group' : '}, (member) => member.leave());';
  return block(`await withMember(${made}, async (member) => {`, step.body, closing);
}

function printHabit(step: Exclude<Habit, ReadStep>): Lines {
  if (step.kind === 'poll') return printPoll(step);
  if (step.kind === 'emit') {
    return block("events.once('changed', async () => {", step.body, "}).emit('changed');");
  }
  const timer = `sleep(${step.ms})${step.throws ? '.then(fail)' : ''}`;
  return block(`await Promise.race([${timer}, (async () => {`, step.body, '})()]);');
}

function printRead({ kind, read, timeoutMs, body }: ReadStep): Lines {
  const call = `read('${read}'${printOptions(timeoutMs !== undefined && `timeoutMs: ${timeoutMs}`)})`;
  const promise = kind === 'memoize' ? `memo.${read} ??= ${call}` : call;
  const end = kind === 'refresh' ? '' : 'await reading; ';
  return block('await (async (reading) => {', body, `${end}})(${promise});`);
}

function printPoll({ resource, ms, body }: Poll): Lines {
  const call = `${RESOURCES[resource]}.${resource === 'leader' ? 'lead(value, ' : 'using('}`;
  const timer = `if (round < ${ROUNDS}) setTimeout(poll, ${ms}, round + 1);`;
  return [
    `await (function poll(round) { return ${call}async (hold) => {`,
    ...indent([...body.flatMap(printStep), timer]),
    '}); })(1);',
  ];
}

function printTransact({ operations, hasSignal }: Transact): Lines {
  const calls = operations.map(({ call, isAwaited }) => {
    return `${isAwaited ? 'await ' : ''}${OPERATIONS[call]};`;
  });
  const closing = `}${printOptions(hasSignal && 'signal: hold?.signal')});`;
  return ['await shop.transact(async (tx) => {', ...indent(calls), closing];
}

function printUsing({ resource, isReentrant, limit, body }: Using): Lines {
  const call = resource === 'leader' ? 'lead(value, ' : 'using(';
  const options = printOptions(
    resource === 'permits' && 'permits: 2',
    isReentrant && resource !== 'leader' && resource !== 'a+b' && 'reentrant: true',
    printLimit(limit),
  );
  return block(`await ${RESOURCES[resource]}.${call}async (hold) => {`, body, `}${options});`);
}

function printAcquire({ resource, isTry, isForgotten, limit, body }: Acquire): Lines {
  const canWait = resource !== 'slot' && (!isTry || resource === 'leader');
  const options = printOptions(
    resource === 'permits' && 'permits: 2',
    canWait && printLimit(limit),
  );
  const method = canWait || resource === 'slot' ? 'acquire' : 'tryAcquire';
  const call =
    resource === 'leader' ? `campaign(value${options})` : `${method}(${options.slice(2)})`;
  const made = `await ${RESOURCES[resource]}.${call}`;
  if (!isForgotten) return printHeld(made, body);
  return block(`await withHold(${made}, async (hold) => {`, body, '}); // forgets to release it');
}

/** `withHold` stands for `if (hold) try { ... } finally { ... }`. */
function printHeld(made: string, body: Body): Lines {
  return block(`await withHold(${made}, async (hold) => {`, body, '}, (hold) => hold.release());');
}

function printLimit(limit: Limit | undefined): string | false {
  if (limit === undefined) return false;
  return limit.by === 'signal' ? `signal: abortAfter(${limit.ms})` : `timeoutMs: ${limit.ms}`;
}

function printOptions(...options: readonly (string | false)[]): string {
  const given = options.filter(Boolean);
  return given.length === 0 ? '' : `, { ${given.join(', ')} }`;
}
