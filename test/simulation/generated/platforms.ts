import type {
  FaultEngine,
  VirtualContext,
  VirtualEnvironment,
} from '../../../lib/testing/index.ts';
import { interpret } from './interpret.ts';
import { type Host, type Instance, type Invocation, NEVER } from './lifetimes.ts';
import type { Actor, Body, FunctionPlatform } from './program.ts';
import type { Scope, World } from './world.ts';

const FAULT_RATE = 0.03;
/** The table is compared with the work that is left this long after an invocation. */
const AFTERMATH_MS = 150;

/** Starts an actor, and sets the timers of its tasks. */
export function deploy(world: World, actor: Actor, label: string): void {
  const { platform } = actor;
  const start =
    platform.kind === 'service'
      ? deployService(world, actor, label)
      : deployFunction(world, actor, label, platform);
  for (const { atMs, body } of actor.tasks) {
    world.after(atMs, () => void start(body).catch(() => {}));
  }
}

function addHost(world: World, actor: Actor, label: string, network: FaultEngine): Host {
  const host = { actor, label, network, troubledAtMs: actor.isFlaky ? 0 : NEVER };
  if (actor.isFlaky) {
    world.verdict.count('flaky network');
    network.setRates(
      Object.fromEntries(world.library.FAULT_NAMES.map((name) => [name, FAULT_RATE])),
    );
  }
  world.hosts.push(host);
  return host;
}

/** Returns the scope of the code outside all tasks. */
function startInstance(
  world: World,
  parts: Pick<Instance, 'host' | 'holdfast' | 'clock' | 'kill' | 'pause' | 'jump'>,
): Scope {
  const kill = () => {
    instance.killedAtMs = Math.min(instance.killedAtMs, world.verdict.nowMs);
    parts.kill();
  };
  const instance: Instance = {
    ...parts,
    kill,
    closedAtMs: NEVER,
    killedAtMs: NEVER,
    isFrozen: false,
    running: 0,
    invocations: [],
    invocation: undefined,
  };
  world.instances.push(instance);
  const queue = { tasks: [], startedBy: undefined };
  return { world, instance, queue, context: undefined, callbacks: [], calls: [], run: interpret };
}

function deployService(world: World, actor: Actor, label: string) {
  const { holdfast, clock, network } = world.table.process(label, { mode: 'service' });
  const host = addHost(world, actor, label, network);
  const pause = (ms: number) => {
    clock.pause();
    world.after(ms, () => clock.resume());
  };
  const jump = (ms: number) =>
    clock.deliver(() => {
      world.tenures.sample(scope.instance);
      clock.stepWall(ms);
    });
  const kill = () => clock.stop();
  const scope = startInstance(world, { host, holdfast, clock, kill, pause, jump });
  world.verdict.count('service');
  return (body: Body) =>
    new Promise((resolve) => {
      // A task that is due during a pause begins after it, and the program isn't over before that.
      scope.instance.running += 1;
      clock.deliver(() => {
        scope.instance.running -= 1;
        resolve(interpret(body, scope));
      });
    });
}

/** The event of an invocation, in which the handler notes where and when it ran. */
interface Delivery {
  readonly body: Body;
  served?: { readonly instance: Instance; readonly invocation: Invocation };
}

function deployFunction(world: World, actor: Actor, label: string, platform: FunctionPlatform) {
  const { variant, timeoutMs, killLateMs, isWrapped } = platform;
  const { verdict } = world;
  const overlaps = variant === 'overlapping';
  const init = (environment: VirtualEnvironment) =>
    createHandler(startInstance(world, { ...environment, host }), platform);
  const deployed = world.table.function(label, init, {
    timeoutMs,
    killDelayMs: killLateMs,
    frozenClock: variant === 'clock-stops' ? 'stops' : 'runs',
    snapshot: variant === 'snapshot',
    concurrency: overlaps ? 8 : 1,
  });
  const host = addHost(world, actor, label, deployed.network);
  verdict.count(`${variant} function`);
  verdict.count(isWrapped ? 'handler' : 'beginInvocation');
  return async (body: Body) => {
    const delivery: Delivery = { body };
    world.pending += 1;
    const error = await deployed.invoke(delivery).catch((thrown: unknown) => thrown);
    world.pending -= 1;
    if (delivery.served === undefined) return;
    const { instance, invocation } = delivery.served;
    world.promptness?.checkResponse(instance, invocation);
    world.after(AFTERMATH_MS, () => world.tenures.audit());
    if (error instanceof world.library.InvocationError && error.reason === 'timed-out') {
      verdict.count('timeout');
      if (!overlaps) instance.killedAtMs = Math.min(instance.killedAtMs, verdict.nowMs);
      if (invocation.endedAtMs < invocation.deadlineMs - 1) {
        verdict.fail(
          'settling',
          `the wrapper of ${label} kept a finished handler past its deadline`,
        );
      }
    }
    if (instance.invocation !== invocation) return;
    instance.isFrozen = true;
    instance.invocation = undefined;
  };
}

function createHandler(scope: Scope, { variant, isWrapped }: FunctionPlatform) {
  const { world, instance } = scope;
  const handler = async ({ body, served }: Delivery) => {
    const invocation = served?.invocation as Invocation;
    try {
      await interpret(body, { ...scope, context: invocation });
    } catch (error) {
      invocation.hasThrown = true;
      throw error;
    } finally {
      invocation.endedAtMs = world.verdict.nowMs;
      world.tenures.sample(instance);
    }
  };
  const wrapped = instance.holdfast.handler(handler);
  return (delivery: Delivery, context: VirtualContext) => {
    const beganAtMs = world.verdict.nowMs;
    const deadlineMs = beganAtMs + context.getRemainingTimeInMillis();
    const invocation = { beganAtMs, deadlineMs, endedAtMs: NEVER, hasThrown: false };
    instance.invocations.push(invocation);
    delivery.served = { instance, invocation };
    instance.isFrozen = false;
    if (variant !== 'overlapping') instance.invocation = invocation;
    if (isWrapped) return wrapped(delivery, context);
    instance.holdfast.beginInvocation(context);
    return handler(delivery);
  };
}
