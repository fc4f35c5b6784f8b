import { Annotations, Stack } from 'aws-cdk-lib';
import type { ITableV2 } from 'aws-cdk-lib/aws-dynamodb';
import { Construct } from 'constructs';
import { differ, locationOf } from './location.ts';

/**
 * Adds an info message if a connected program is outside the table's account or regions. A warning
 * would fail strict pipelines, even if the program is set up to reach the table.
 */
export function noteForeignTable(
  program: unknown,
  table: ITableV2,
  replicas: readonly string[],
): void {
  if (!Construct.isConstruct(program)) return;
  const stack = program.node.scopes.findLast(Stack.isStack);
  if (stack === undefined) return;
  const { account, region } = locationOf(table.tableArn, table);
  const regions = [region, ...replicas];
  const note = (granted: string, own: string, remedy: string): void =>
    Annotations.of(program).addInfoV2(
      'holdfast:foreignTable',
      `connect grants access to the table in ${granted}, but new Holdfast() looks for the table ` +
        `in this program's ${own}. Run the program beside the table, or ${remedy}`,
    );
  if (differ(account, stack.account)) {
    const remedy =
      "set HOLDFAST_TABLE to the table's ARN, and allow the role in the table's policy";
    note(`account ${account}`, `account, ${stack.account}`, remedy);
  }
  if (regions.every((each) => differ(each, stack.region))) {
    const remedy = `give Holdfast clientConfig: { region: '${region}' }`;
    note(regions.join(' and '), `region, ${stack.region}`, remedy);
  }
}
