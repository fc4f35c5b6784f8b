import { transactions } from '../../lib/transaction/index.ts';
import { broken, type Finding, holds } from '../admin/verify/finding.ts';
import type { StepsItem } from './app/steps.ts';
import type { Deployment } from './deployment.ts';

const POLL_MS = 1_000;

/**
 * Sends one group through a FIFO queue: a step, a bad one, a copy of the first, and a last one. The
 * bad step succeeds only after the handler has listed it as failed. So the group gets through only if
 * the function recognizes its queue's ARN, and Lambda delivers the listed messages again.
 */
export async function checkSqsBatch(deployment: Deployment): Promise<Finding> {
  await using holdfast = deployment.open();
  const table = deployment.outputs.Received;
  const db = transactions(holdfast, { tables: { [table]: ['id'] } });
  const run = crypto.randomUUID();
  await deployment.sendSteps([1, 2, 1, 3].map((number) => ({ run, number, isBad: number === 2 })));
  let item: StepsItem | undefined;
  const isOver = async (): Promise<boolean> => {
    [item] = await db.read<StepsItem>([[table, { id: run }]]);
    return item?.numbers?.includes(3) === true;
  };
  await deployment.until('a failed message to be reported and to come again', isOver, POLL_MS);
  return `${item?.numbers}` === '1,2,3'
    ? holds('a bad message held back its group and came again, and a copy was skipped')
    : broken(`the steps 1, 2, and 3 took effect as ${item?.numbers?.join(', ')}`);
}
