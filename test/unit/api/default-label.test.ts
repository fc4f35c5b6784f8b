import { hostname } from 'node:os';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { MemoryEngine } from '../../../lib/testing/index.ts';

const STREAM = '2026/01/05/[$LATEST]5f2e9c1ab7d04e6f8a1b2c3d4e5f6a7b';

afterEach(() => void vi.unstubAllEnvs());

/** Initializes an instance, and returns a handler that reports the label of its hold. */
function initialize(variables: Readonly<Record<string, string>>) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const holdfast = new Holdfast({ engine: new MemoryEngine() });
  const lock = holdfast.lock('it');
  const handler = holdfast.handler(() => lock.using(() => lock.explain()));
  const context = { getRemainingTimeInMillis: () => 60_000 };
  return async () => (await handler({}, context)).holders[0]?.label;
}

describe('the default label', () => {
  test('of a service is its host and process', async () => {
    expect(await initialize({})()).toBe(`${hostname()}/${process.pid}`);
  });

  test.each([
    ['resize', 'resize'],
    ['Photos-payments', 'Photos-payments'],
    ['photos-production-resize', 'oduction-resize'],
    ['photos-prod-processOrders', 'd-processOrders'],
    ['PhotosStack-PaymentsFunction1A2B3C4D-x7GhKq2LmNpR', 'PaymentsFunctio'],
    ['Shop-Pay1A2B3C4D-x7GhKq2LmNpR', 'Shop-Pay'],
    ['photos-ResizeFunction-1QWERTY2UIOP3', 'ResizeFunction'],
  ])('of the function %s leads to its logs, in 24 characters', async (name, shortened) => {
    const variables = { AWS_LAMBDA_FUNCTION_NAME: name, AWS_LAMBDA_LOG_STREAM_NAME: STREAM };
    expect(await initialize(variables)()).toBe(`${shortened}/5f2e9c1a`);
  });

  test('differs between environments without a log stream', async () => {
    const variables = { AWS_LAMBDA_FUNCTION_NAME: 'resize' };
    expect(await initialize(variables)()).not.toBe(await initialize(variables)());
  });

  test('changes in a copy of a snapshot that was warmed up, and then stays', async () => {
    const invoke = initialize({
      AWS_LAMBDA_FUNCTION_NAME: 'resize',
      AWS_LAMBDA_LOG_STREAM_NAME: STREAM,
      AWS_LAMBDA_INITIALIZATION_TYPE: 'snap-start',
    });
    const inSnapshot = await invoke();
    vi.stubEnv('_X_AMZN_TRACE_ID', 'Root=1');
    const inCopy = await invoke();
    vi.stubEnv('_X_AMZN_TRACE_ID', 'Root=2');
    expect(inCopy).not.toBe(inSnapshot);
    expect(await invoke()).toBe(inCopy);
    vi.stubEnv('AWS_LAMBDA_LOG_STREAM_NAME', '2026/01/06/[7]0123456789abcdef');
    expect(await invoke()).toBe('resize/01234567');
  });
});
