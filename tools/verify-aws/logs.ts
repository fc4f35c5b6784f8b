import { appendFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { CloudWatchLogs, paginateFilterLogEvents } from '@aws-sdk/client-cloudwatch-logs';
import { type Finding, holds, skipped } from '../admin/verify/finding.ts';
import { withRequestTimeout } from '../admin/verify/request-timeout.ts';
import type { ClientConfig } from './temporary-stack.ts';

/** Time for the functions' last lines to reach CloudWatch. */
const DELIVERY_MS = 15_000;

/** Copies log groups into one file, before they are deleted with their stack. */
export async function saveLogs(
  groups: readonly string[],
  path: string,
  clientConfig: ClientConfig,
): Promise<Finding> {
  await delay(DELIVERY_MS);
  const client = new CloudWatchLogs(withRequestTimeout(clientConfig));
  let count = 0;
  writeFileSync(path, '');
  for (const logGroupName of groups) {
    appendFileSync(path, `== ${logGroupName}\n`);
    for await (const { events = [] } of paginateFilterLogEvents({ client }, { logGroupName })) {
      const lines = events.map(
        ({ timestamp = 0, message = '' }) =>
          `${new Date(timestamp).toISOString()} ${message.trimEnd()}\n`,
      );
      appendFileSync(path, lines.join(''));
      count += lines.length;
    }
  }
  if (count === 0) return skipped(`the logs of ${groups.length} functions are empty`);
  return holds(`${count} lines of ${groups.length} functions are saved beside this report`);
}
