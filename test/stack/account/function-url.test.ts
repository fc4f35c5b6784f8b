/** The check of a function URL must fail if a retry doesn't get the first response. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { MemoryEngine } from '../../../lib/testing/index.ts';
import { answer, type Request } from '../../../tools/verify-aws/app/answer.ts';
import { clientFor } from '../../support/system/wire-server.ts';
import { deploymentOf, findingOf, hurriedClock } from './deployments.ts';
import { serveFunctionUrl } from './function-url.ts';

type Invoke = (event: Request) => Promise<Awaited<ReturnType<typeof answer>>>;

async function check(withDefect: (invoke: Invoke) => Invoke) {
  await using holdfast = new Holdfast({
    engine: new MemoryEngine({ tables: { memory: ['pk', 'sk'] } }),
  });
  const invoke = withDefect((event) => answer(holdfast, event));
  const server = createServer((request, response) => {
    serveFunctionUrl(request, response, (_, event) => invoke(event as Request));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const clientConfig = clientFor((server.address() as AddressInfo).port);
  const outputs = { Finisher: 'finisher' } as never;
  return await findingOf(
    'Function URL',
    deploymentOf({ clientConfig, outputs, clock: hurriedClock() }),
  );
}

test.each([0, 1, 2, 3])('Function URL passes with a 502 after invocation %i', async (failing) => {
  let invocations = 0;
  const finding = await check((invoke) => async (event) => {
    const result = await invoke(event);
    return ++invocations === failing ? { ...result, statusCode: 502 } : result;
  });
  expect(finding.kind).toBe('holds');
});

test.each<[string, (invoke: Invoke) => Invoke, RegExp]>([
  ['loses the header', (invoke) => (event) => invoke({ ...event, headers: {} }), /got 400/],
  ['loses the body', (invoke) => (event) => invoke({ ...event, body: '' }), /not 422/],
  [
    'runs each request',
    (invoke) => (event) =>
      invoke({ ...event, headers: { 'idempotency-key': crypto.randomUUID() } }),
    /another response/,
  ],
])('Function URL fails if the function %s', async (_, defect, detail) => {
  expect(await check(defect)).toEqual({ kind: 'broken', detail: expect.stringMatching(detail) });
});
