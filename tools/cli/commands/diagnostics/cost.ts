import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { describeTable } from '../../../../lib/core/table/dynamo/describe-table.ts';
import { DOLLARS, monthOnDemand, monthProvisioned } from '../../../../lib/core/table/prices.ts';
import { resolveTableName } from '../../../../lib/core/table/table-name.ts';
import { InvalidArgumentError } from '../../../../lib/core/util/errors.ts';
import { columns, duration } from '../../../admin/format/text.ts';
import { usageOf } from '../../../admin/usage.ts';
import { sinceFirstUse } from '../../../admin/usage-period.ts';
import type { CommandResult } from '../../terminal/result.ts';

const DAY_MINUTES = 24 * 60;
/** Access keys don't tell their account, so no usage may mean that the wrong one was asked. */
const OTHER_ACCOUNT =
  'CloudWatch has no usage of this table. If it is in another account, choose that one with --profile.';

/** `cost`: estimates the monthly cost of the table from its usage in the last day. */
export async function cost(holdfast: Holdfast): Promise<CommandResult> {
  const { client, connection } = runtimeOf(holdfast);
  const { table } = client;
  if (connection === undefined) throw new InvalidArgumentError('table', 'on DynamoDB', table);
  const { bytes, billing } = await describeTable(connection, table);
  const usage = sinceFirstUse(await usageOf(holdfast, DAY_MINUTES));
  const write = perSecond(usage.map(({ writeUnits }) => writeUnits));
  const read = perSecond(usage.map(({ readUnits }) => readUnits));
  const onDemand = monthOnDemand({ writes: write.mean, reads: read.mean });
  const provisioned = monthProvisioned({ writes: write.most, reads: read.most });
  const storage = (bytes / 1e9) * DOLLARS.gigabyteMonth;

  const units = `${write.mean.toFixed(1)} write and ${read.mean.toFixed(1)} read units per second`;
  const rows = [
    [priceOf(onDemand), `${units}, billed on demand`],
    [priceOf(provisioned), 'or with provisioned capacity for the busiest minute'],
    [priceOf(storage), `${(bytes / 1e6).toFixed(1)} MB of storage`],
  ];
  const basis = `the last ${duration(usage.length * 60_000)} and list prices in us-east-1`;
  const mode = billing === 'PAY_PER_REQUEST' ? 'on demand' : 'for provisioned capacity';
  const text = [
    columns(['PER MONTH', 'FOR'], rows),
    '',
    `Based on ${basis}. The table is billed ${mode}.`,
    ...(write.most + read.most === 0 && resolveTableName(table) !== table ? [OTHER_ACCOUNT] : []),
  ].join('\n');
  const dollars = { onDemand, provisioned, storage };
  return { data: { dollars, write, read, bytes, billing, minutes: usage.length }, text };
}

/** Units per second, on average and in the busiest minute. */
function perSecond(units: readonly number[]) {
  const sum = units.reduce((total, each) => total + each, 0);
  return { mean: sum / units.length / 60, most: Math.max(...units) / 60 };
}

function priceOf(dollars: number): string {
  return `$${dollars.toFixed(2)}`;
}
