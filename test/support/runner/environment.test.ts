import { devNull } from 'node:os';
import { expect, test } from 'vitest';
import { IS_WINDOWS } from '../system/windows.ts';
import { isolateEnvironment } from './environment.ts';

test("the user's settings go, and those of the tests and of npm stay", () => {
  const kept = { HOLDFAST_SEED: '7', PATH: '/bin', HTTPS_PROXY: 'http://127.0.0.1:1' };
  const removed = { AWS_PROFILE: 'work', HOLDFAST_TABLE: 'production', LC_ALL: 'de_DE.UTF-8' };
  const env = { ...kept, ...removed, TZ: 'Australia/Sydney' };
  isolateEnvironment(env);
  expect(env).toMatchObject({ ...kept, TZ: 'UTC' });
  expect(Object.keys(removed).filter((name) => name in env)).toEqual([]);
});

test('a worker starts in the isolated environment', () => {
  expect(process.env.AWS_CONFIG_FILE).toBe(devNull);
  expect(new Date(0).getHours()).toBe(0);
  // On Windows, Node takes its locale from the user's settings, and no variable changes it.
  if (!IS_WINDOWS) expect((1234.5).toLocaleString()).toBe('1,234.5');
});
