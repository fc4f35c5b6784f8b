import type { Balancer, GroupMember } from '../../../lib/group/index.ts';

/** The loop that applications have copied from the manual: three attempts, without a budget. */
export async function copiedRetryLoop<Result>(
  servers: Balancer,
  send: (member: GroupMember) => Promise<Result>,
): Promise<Result> {
  const except: GroupMember[] = [];
  while (true) {
    const pick = servers.pick({ except });
    try {
      const result = await send(pick.member);
      pick.done();
      return result;
    } catch (error) {
      pick.failed();
      except.push(pick.member);
      if (except.length === 3) throw error;
    }
  }
}
