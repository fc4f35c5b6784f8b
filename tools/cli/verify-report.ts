import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { systemClock } from '../../lib/core/util/clock.ts';
import { withoutPassword } from '../admin/format/passwords.ts';
import { setTarget, withTarget } from '../admin/format/shell-command.ts';
import { lineOf, priceOf, reportOf } from '../admin/verify/report.ts';
import { type Result, verify } from '../admin/verify/verify.ts';
import { readAwsTarget } from './aws/target.ts';
import { describeCheckout } from './commands/diagnostics/checkout.ts';
import { Terminal } from './terminal/terminal.ts';

const USAGE = `Checks that a DynamoDB table does what Holdfast relies on.

  npm run verify -- --table <name> [--region <region>] [--endpoint <address>]

  --table      name of the table; other programs may use it meanwhile
  --region     region of the table (default: the one that the AWS SDK finds)
  --endpoint   address of an emulator instead of DynamoDB
  --namespace  namespace that your credentials may write to (default: default)
  --bus        name of the stack's event bus, to check that it announces changes
  --report     file for the report (default: .build/verify.md)`;

const terminal = new Terminal();
const { values } = parseArgs({
  options: {
    table: { type: 'string' },
    region: { type: 'string' },
    endpoint: { type: 'string' },
    namespace: { type: 'string' },
    bus: { type: 'string' },
    report: { type: 'string', default: '.build/verify.md' },
  },
});
const { table, region, endpoint, namespace, bus, report } = values;
if (table === undefined) {
  terminal.printError(USAGE);
  process.exit(2);
}

// This program leaves the region to the SDK, which ignores `AWS_DEFAULT_REGION`.
const variables = { ...process.env, AWS_DEFAULT_REGION: undefined };
setTarget({ table, namespace, ...readAwsTarget({ region, endpointUrl: endpoint }, variables) });
const results: Result[] = [];
const clientConfig = { ...(region && { region }), ...(endpoint && { endpoint }) };
const cost = await verify({ table, namespace, bus, clientConfig }, (result) => {
  results.push(result);
  terminal.print(lineOf(result));
}).catch((error: Error) => {
  terminal.printError(withTarget(error.message));
  process.exit(1);
});
const where =
  endpoint === undefined
    ? `DynamoDB, ${region ?? process.env.AWS_REGION}`
    : withoutPassword(endpoint);
const about = `${describeCheckout()}, ${new Date(systemClock.wallMs()).toISOString()}, ${where}, Node ${process.version}`;
await mkdir(dirname(report), { recursive: true });
await writeFile(report, reportOf('npm run verify', `${about}: ${priceOf(cost)}`, results));
terminal.print(`${priceOf(cost)}. The report is in ${report}.`);
if (results.some(({ finding }) => finding.kind === 'broken')) process.exitCode = 1;
