import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Plugin } from 'esbuild';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { environmentFor } from '../../integration/processes/support/command-environment.ts';
import { killProcess, resultOf, startProcess } from '../../support/system/processes.ts';
import { passOn, type WireRequest } from '../../support/system/wire-server.ts';

/** Shortens the waits, and leaves out the long checks of the table. */
const HURRIED: Plugin = {
  name: 'hurried',
  setup: (build) =>
    build.onLoad({ filter: /tools\/(verify-aws|admin\/verify)\/.*\.ts$/ }, ({ path }) => ({
      loader: 'ts',
      contents: readFileSync(path, 'utf8')
        .replace(/(?<=(REQUEST_MS_MAX|DELIVERY_MS) = )[\d_]+/, '1_000')
        .replace(/(?<=INVOKE_MS_MAX = )[\d_]+/, '1_500')
        .replace(/(?<=INVOCATION_PAUSES_MS = )\[.*\]/, '[400, 400]')
        .replace(/(?<=INTERRUPTED_WAIT_MS = )[\d_]+/, '3_000')
        .replace(/(?<=OUTAGE_MS_MAX = ).*;/, '6_000;')
        .replace('...TABLE_CHECKS,', '...(process.env.FENCES && { Fences: checkFences }),'),
    })),
};
const OUTPUTS = { Table: 'table', Bus: 'bus', Probe: 'probe', Alarms: 'a', FailureQueues: 'q' };

interface Run {
  readonly args?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Answers each request that is not for STS or CloudFormation. Ctrl+C follows the first. */
  readonly respond?: (response: ServerResponse, request: WireRequest) => void;
  /** Leaves out the Ctrl+C. */
  readonly isUndisturbed?: boolean;
  /** The first request with this action of STS or CloudFormation gets no response. */
  readonly loses?: string;
  /** From the first request with this action, all connections are reset for `awayMs`. */
  readonly awayAt?: string;
  readonly awayMs?: number;
  /** The first three requests with this action get an error with this code and status. */
  readonly rejects?: readonly [action: string, code: string, status: number];
}

let program: string;
let cwd: string;

beforeAll(async () => {
  const output = 'tools/verify-aws/hurried.mjs';
  program = await bundle('tools/verify-aws/main.ts', { output, plugins: [HURRIED] });
  cwd = mkdtempSync(join(tmpdir(), 'holdfast-cleanup-'));
  mkdirSync(join(cwd, 'node_modules/aws-cdk/bin'), { recursive: true });
  // The mock has every stack already, so the CDK has nothing to do.
  writeFileSync(join(cwd, 'node_modules/aws-cdk/bin/cdk'), 'process.exit(process.env.CDK_CODE);');
  return () => rmSync(cwd, { recursive: true });
});

/** Only the creation has the error, on its second page. The last operation is the rollback. */
function eventsFor(input: URLSearchParams): string {
  if (input.get('OperationId') !== 'creation') return '';
  const isFirst = !input.has('NextToken');
  return `<OperationEvents><member><EventType>VALIDATION_ERROR</EventType>
    <ValidationFailureMode>${isFirst ? 'WARN' : 'FAIL'}</ValidationFailureMode>
    <ValidationPath>/Resources/Alarm/Properties/${isFirst ? 'Harmless' : 'New'}</ValidationPath>
    <ValidationStatusReason>Unsupported</ValidationStatusReason></member></OperationEvents>
    ${isFirst ? '<NextToken>next</NextToken>' : ''}`;
}

function resultFor(input: URLSearchParams, isDeleted: boolean): string {
  const action = input.get('Action');
  if (action === 'GetCallerIdentity') return '<Account>123456789012</Account>';
  if (action === 'DescribeEvents') return eventsFor(input);
  if (action !== 'DescribeStacks') return '';
  const outputs = Object.entries({ ...OUTPUTS, BootstrapVersion: '30' }).map(
    ([key, value]) =>
      `<member><OutputKey>${key}</OutputKey><OutputValue>${value}</OutputValue></member>`,
  );
  return `<Stacks><member><StackId>id</StackId><Outputs>${outputs.join('')}</Outputs>
    <LastOperations>
    <member><OperationType>ROLLBACK</OperationType><OperationId>rollback</OperationId></member>
    <member><OperationType>CREATE_STACK</OperationType><OperationId>creation</OperationId></member>
    </LastOperations>
    <StackStatus>${isDeleted ? 'DELETE' : 'CREATE'}_COMPLETE</StackStatus></member></Stacks>`;
}

/** Runs the program against a mock of an account. Its question gets no answer. */
async function run({ args = [], env, respond, isUndisturbed, ...faults }: Run) {
  const { loses, rejects, awayAt, awayMs = 2_000 } = faults;
  const actions: string[] = [];
  let otherRequests = 0;
  let resets = 0;
  let rejections = 0;
  let backAtMs: number | undefined;
  const server = createServer(async (request, response) => {
    const body = await text(request);
    const action = new URLSearchParams(body).get('Action');
    const operation = `${request.headers['x-amz-target']}`.split('.')[1] ?? action ?? 'Invoke';
    if (operation === awayAt) backAtMs ??= performance.now() + awayMs;
    if (performance.now() < (backAtMs ?? 0)) {
      resets += 1;
      return request.socket.destroy();
    }
    if (action === null) {
      otherRequests += 1;
      if (otherRequests === 1 && !isUndisturbed) child.kill('SIGINT');
      return respond?.(response, { operation, body, number: 0, accessKeyId: undefined });
    }
    if (action === rejects?.[0] && ++rejections <= 3) {
      const error = `<ErrorResponse><Error><Code>${rejects[1]}</Code></Error></ErrorResponse>`;
      return response.writeHead(rejects[2]).end(error);
    }
    const isLost = action === loses && !actions.includes(action);
    actions.push(action);
    if (isLost) return;
    const result = resultFor(new URLSearchParams(body), actions.includes('DeleteStack'));
    response.end(
      `<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`,
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://ada:secret@127.0.0.1:${(server.address() as AddressInfo).port}`;
  const child = startProcess(process.execPath, [program, ...args], {
    cwd,
    env: { ...environmentFor(url), HOME: cwd, ...env },
  });
  onTestFinished(async () => {
    await killProcess(child);
    server.close().closeAllConnections();
  });
  const { code, stdout } = await resultOf(child);
  return { code, stdout, isDeleted: actions.includes('DeleteStack'), otherRequests, resets };
}

const inMinutes = (minutes: number) => new Date(Date.now() + minutes * 60_000).toISOString();

/** Writes a profile whose provider gives out keys that last ten minutes. */
function renewingProfile(): NodeJS.ProcessEnv {
  const keys = { Version: 1, AccessKeyId: 'a', SecretAccessKey: 'b', Expiration: inMinutes(10) };
  writeFileSync(join(cwd, 'keys'), JSON.stringify(keys));
  writeFileSync(join(cwd, 'config'), '[profile ops]\ncredential_process = cat keys\n');
  return { AWS_CONFIG_FILE: 'config', AWS_PROFILE: 'ops' };
}

describe('verify:aws', { timeout: 60_000 }, () => {
  it('says before its question that the keys expire too soon', async () => {
    const { code, stdout } = await run({ env: { AWS_CREDENTIAL_EXPIRATION: inMinutes(10) } });
    expect(stdout).toMatch(/expire in \d+ min.*--profile.*Begin\?/s);
    expect(code).toBe(2);
  });

  it('warns of the expiry and goes on with --yes', async () => {
    const env = { AWS_CREDENTIAL_EXPIRATION: inMinutes(10) };
    const { stdout, isDeleted } = await run({ args: ['--yes', '--only', 'Alarms'], env });
    expect(stdout).toMatch(/expire in.*Deploying/s);
    expect(isDeleted).toBe(true);
  });

  it.each<[string, () => NodeJS.ProcessEnv]>([
    ['keys without a known expiry', () => ({})],
    ['keys that last an hour', () => ({ AWS_CREDENTIAL_EXPIRATION: inMinutes(60) })],
    ['a profile', () => ({ ...renewingProfile(), AWS_CREDENTIAL_EXPIRATION: inMinutes(10) })],
  ])('has no warning for %s', async (_, variables) => {
    const { stdout } = await run({ env: variables() });
    expect(stdout).toMatch(/minutes\nBegin\?/);
  });

  it.each<[string, Run]>([
    ['a silent CloudWatch', { args: ['--only', 'Alarms'], loses: 'GetCallerIdentity' }],
    ['a silent SQS', { args: ['--only', 'Failure queues'], loses: 'DeleteStack' }],
    ['a stalled body', { args: ['--only', 'Alarms'], respond: (response) => response.write('{') }],
  ])('deletes its stack after Ctrl+C and %s', async (_, { args = [], ...faults }) => {
    const ending = await run({ args: ['--yes', ...args], ...faults });
    expect(ending).toMatchObject({ code: 130, isDeleted: true });
    expect(ending.stdout).toMatch(/^passed .* Destroy/m);
  });

  it('deletes its stack after Ctrl+C and silence in the check of the bus', async () => {
    const local = await startLocalTable();
    onTestFinished(() => local.stop());
    await using holdfast = new Holdfast({ table: 'table', clientConfig: local.clientConfig });
    await holdfast.createTable();
    const env = { AWS_ENDPOINT_URL_DYNAMODB: local.endpoint };
    const ending = await run({ args: ['--yes', '--only', 'Table'], env });
    expect(ending).toMatchObject({ code: 130, isDeleted: true });
    expect(ending.stdout).toMatch(/Announcements: .*TimeoutError/);
  });

  it('deletes its stack after Ctrl+C and silence about the replicas', async () => {
    let count = 0;
    const respond = (response: ServerResponse) => (++count === 1 ? response.end('{}') : undefined);
    const ending = await run({ args: ['--yes', '--only', 'Table'], respond });
    expect(ending).toMatchObject({ code: 130, isDeleted: true, otherRequests: 2 });
  });

  it('gives an invocation longer than other requests, and then ends it', async () => {
    const args = ['--yes', '--only', 'Locks in Lambda'];
    const { code, stdout, isDeleted } = await run({ args, isUndisturbed: true });
    expect(stdout).toMatch(/Locks in Lambda: TimeoutError.* 1500 ms/);
    expect({ code, isDeleted }).toEqual({ code: 1, isDeleted: true });
  });

  it.each(['DescribeAlarms', 'DeleteStack', 'ListStackResources'])(
    'fails nothing if the network is away at %s',
    async (awayAt) => {
      const respond = (response: ServerResponse) =>
        response.end('{"MetricAlarms":[{"StateValue":"OK"}]}');
      const args = ['--yes', '--only', 'Alarms'];
      const { code, stdout } = await run({ args, awayAt, respond, isUndisturbed: true });
      expect(stdout).toMatch(/^passed .* Alarms: .*^passed .* Destroy/ms);
      expect(code).toBe(0);
    },
  );

  it.each(['GetItem', 'UpdateItem', 'DeleteItem', 'PutRule'])(
    'fails no check of the table if the network is away at %s',
    async (awayAt) => {
      const local = await startLocalTable();
      onTestFinished(() => local.stop());
      await using holdfast = new Holdfast({ table: 'table', clientConfig: local.clientConfig });
      await holdfast.createTable();
      const Messages = [{ Body: 'x', MD5OfBody: createHash('md5').update('x').digest('hex') }];
      const respond: Run['respond'] = async (response, request) => {
        const seen = /Item|Query|Table/.test(request.operation)
          ? await passOn({ client: local.clientConfig }, request)
          : { status: 200, body: JSON.stringify({ Messages }) };
        if (typeof seen === 'object') response.writeHead(seen.status).end(seen.body);
      };
      const [args, env] = [['--yes', '--only', 'Table'], { FENCES: 'true' }];
      const { code, stdout } = await run({ args, env, awayAt, respond, isUndisturbed: true });
      expect(stdout).toMatch(/^passed .* Table: none of the 3 checks/m);
      expect(code).toBe(0);
    },
  );

  it('deletes its stack after Ctrl+C and a short outage', async () => {
    const ending = await run({ args: ['--yes', '--only', 'Alarms'], awayAt: 'DeleteStack' });
    expect(ending).toMatchObject({ code: 130, isDeleted: true });
  });

  it('does not wait out a long outage after Ctrl+C, and says how to delete the stack', async () => {
    const args = ['--yes', '--only', 'Alarms'];
    const { code, stdout, resets } = await run({ args, awayAt: 'DeleteStack', awayMs: Infinity });
    expect(stdout).toMatch(/the stack may be left.*delete-stack/);
    expect(code).toBe(130);
    // Two attempts a second. The wait without Ctrl+C would take 13.
    expect(resets).toBeLessThanOrEqual(7);
  });

  it('invokes a probe three times in an outage, and then shows nothing', async () => {
    const respond = (response: ServerResponse) => response.destroy();
    const args = ['--yes', '--only', 'Locks in Lambda'];
    const ending = await run({ args, respond, isUndisturbed: true });
    expect(ending.stdout).toMatch(/^not shown .* Locks in Lambda: the network was away/m);
    expect(ending).toMatchObject({ code: 0, isDeleted: true, otherRequests: 3 });
  });

  it.each<[string, Run]>([
    ['throttling before the run', { rejects: ['DescribeStacks', 'Throttling', 400] }],
    ['throttling', { rejects: ['DeleteStack', 'Throttling', 400] }],
    [
      'Ctrl+C and throttling',
      { rejects: ['DeleteStack', 'Throttling', 400], isUndisturbed: false },
    ],
    [
      'fewer 500s than AWS_MAX_ATTEMPTS',
      { rejects: ['DeleteStack', 'InternalFailure', 500], env: { AWS_MAX_ATTEMPTS: '4' } },
    ],
  ])('passes Destroy after %s', async (_, faults) => {
    const respond = (response: ServerResponse) =>
      response.end('{"MetricAlarms":[{"StateValue":"OK"}]}');
    const args = ['--yes', '--only', 'Alarms'];
    const { stdout } = await run({ args, respond, isUndisturbed: true, ...faults });
    expect(stdout).toMatch(/^passed .* Destroy/m);
  });

  it.each([
    ['Alarms', 'CLOUDWATCH', [403]],
    ['Locks in Lambda', 'LAMBDA', [407]],
    ['Alarms', 'CLOUDWATCH', [502, 429, 503, 403]],
    // The table's requests have three attempts of their own.
    ['Table', 'DYNAMODB', [403, 403, 403]],
  ])('fails %s once a proxy has refused %s with %j', async (title, service, statuses) => {
    let refusals = 0;
    const proxy = createServer().on('connect', (_, socket) => {
      const status = statuses[refusals++] ?? 403;
      socket.on('error', () => {}).end(`HTTP/1.1 ${status} No\r\ncontent-length: 0\r\n\r\n`);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const host = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const env = {
      HTTPS_PROXY: `http://${host}`,
      [`AWS_ENDPOINT_URL_${service}`]: `https://${host}`,
    };
    const { stdout } = await run({ args: ['--yes', '--only', title], env, isUndisturbed: true });
    expect(stdout).toMatch(new RegExp(`^FAILED .* ${title}: .*status ${statuses.at(-1)}`, 'm'));
    expect(refusals).toBe(statuses.length);
  });

  it('does not wait for the network before it has begun', async () => {
    const { code } = await run({ args: ['--yes'], awayAt: 'GetCallerIdentity' });
    expect(code).toBe(2);
  });

  it('names the property for which CloudFormation refuses the template', async () => {
    const { code, stdout, isDeleted } = await run({ args: ['--yes'], env: { CDK_CODE: '1' } });
    expect(stdout).toContain('/Resources/Alarm/Properties/New: Unsupported');
    expect(stdout).not.toContain('Harmless');
    expect({ code, isDeleted }).toEqual({ code: 1, isDeleted: true });
  });

  it('repeats the profile and the endpoint, without a password, for a kept stack', async () => {
    const args = ['--yes', '--keep', '--only', 'Alarms'];
    const { stdout } = await run({ args, env: renewingProfile() });
    expect(stdout).toMatch(/delete-stack .* --profile ops --endpoint-url '?http:\/\/127\./);
  });
});
