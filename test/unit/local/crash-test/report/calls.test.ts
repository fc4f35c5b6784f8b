import { expect, it } from 'vitest';
import { describeCall } from '../../../../../lib/local/crash-test/report/calls.ts';

const variables = {
  TABLE: 'orders',
  API_URL: 'http://127.0.0.1:4000',
  MAIL_URL: 'http://127.0.0.1:4000/mail',
};

it.each([
  [{ service: 'sns', operation: 'Publish' }, 'sns Publish'],
  [{ service: 's3', path: '/photos/a' }, 's3 POST /photos/a'],
  [{ path: '/mail/send' }, 'MAIL_URL POST /mail/send'],
  [{ path: '/charges' }, 'API_URL POST /charges'],
  [{ host: '127.0.0.1:400' }, 'POST 127.0.0.1:400/'],
])("a crash test's report shows the call %j as %s", (fields, line) => {
  const call = { method: 'POST', host: '127.0.0.1:4000', path: '/', ...fields };
  expect(describeCall(variables, call)).toBe(line);
});
