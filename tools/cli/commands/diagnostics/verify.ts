import { lineOf, priceOf } from '../../../admin/verify/report.ts';
import { type Result, type VerifyOptions, verify } from '../../../admin/verify/verify.ts';
import { connectProxy } from '../../aws/aws-options.ts';
import type { Context } from '../../context.ts';
import { EXIT } from '../../terminal/result.ts';

/** `verify`: checks that the table behaves as the library needs. Prints each result at once. */
export async function check(
  { terminal, environment }: Context,
  options: VerifyOptions,
  { isJson }: { readonly isJson: boolean },
): Promise<number> {
  const results: Result[] = [];
  using proxy = await connectProxy(environment);
  const cost = await verify({ ...options, clientConfig: proxy?.clientConfig }, (result) => {
    // Only these two fields of a finding belong to the output of `--json`.
    const { kind, detail } = result.finding;
    results.push({ ...result, finding: { kind, detail } });
    if (!isJson) terminal.print(lineOf(result));
  });
  const json = JSON.stringify({ results, cost }, null, 2);
  terminal.print(isJson ? terminal.protectJson(json) : priceOf(cost));
  return results.some(({ finding }) => finding.kind === 'broken') ? EXIT.no : 0;
}
