import type { Member } from './members.ts';
import { GROUP, type Join, type Limit } from './program.ts';
import { withOptions } from './waits.ts';
import type { Scope } from './world.ts';

export async function runJoin(step: Join, scope: Scope): Promise<void> {
  const { world, instance } = scope;
  const span = world.beginSpan(scope);
  const address = `address-${world.members.length}`;
  const member: Member = { address, span, isReplaceable: step.hasFixedId };
  const id = step.hasFixedId ? 'server' : undefined;
  world.members.push(member);
  const membership = await withOptions(scope, step.limit, (options) =>
    world.calls.make({ name: 'join', span, writeTimeoutMs: options.timeoutMs }, () =>
      world.library.group(instance.holdfast, GROUP).join({ ...options, id, address }),
    ),
  ).catch((error: unknown) => {
    member.departure = 'its join has failed';
    world.verdict.count('join fails');
    throw error;
  });
  const inner = { ...scope, joined: { member, membership } };
  try {
    await scope.run(step.body, inner);
  } finally {
    if (!step.stays) await runLeave(inner);
  }
}

export async function runUpdate(limit: Limit | undefined, scope: Scope): Promise<void> {
  const { world, joined } = scope;
  if (joined === undefined) return;
  const { member, membership } = joined;
  const span = world.beginSpan(scope);
  const expects = member.isReplaceable ? ['hold-ended'] : [];
  // The wrapper makes a member leave at the end of its handler.
  const isHandlerOver = span.beganAtMs >= member.span.handlerEndedAtMs;
  if (member.departure !== undefined || isHandlerOver) expects.push('closed');
  await withOptions(scope, limit, ({ timeoutMs, signal }) =>
    world.calls.make({ name: 'update', span, expects, writeTimeoutMs: timeoutMs }, () =>
      membership.update({ weight: 2 }, { timeoutMs, signal }),
    ),
  );
}

export async function runLeave(scope: Scope): Promise<void> {
  const { world, instance, joined } = scope;
  if (joined === undefined) return;
  joined.member.departure = 'it has left';
  const call = { name: 'leave', span: world.beginSpan(scope) };
  const { outcome } = await world.calls.make(call, () => joined.membership.leave());
  world.verdict.count(`leave says '${outcome}'`);
  world.tenures.sample(instance);
}
