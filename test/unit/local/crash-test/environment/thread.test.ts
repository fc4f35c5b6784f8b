import { describe, expect, it } from 'vitest';
import {
  findHandler,
  readSignedCall,
} from '../../../../../lib/local/crash-test/environment/thread.ts';

describe("a crash test's handler", () => {
  const [create, other] = [() => {}, () => {}];

  it.each([
    ['a namespace', { users: { create } }, 'users.create'],
    ['an object of CommonJS', { default: { users: { create } } }, 'users.create'],
    ['a prototype', { default: Object.create({ create }) }, 'create'],
    ['a name with a dot', { 'users.create': create, users: { create: other } }, 'users.create'],
  ])('is found in %s', (_, loaded, name) => {
    expect(findHandler(loaded, name)).toBe(create);
  });

  it('is missing if its dots lead nowhere', () => {
    expect(findHandler({ users: null, other }, 'users.create.now')).toEqual(['other']);
  });
});

describe('an outside call', () => {
  const authorization = 'AWS4-HMAC-SHA256 Credential=local/20270101/local/sns/aws4_request';
  const form = { authorization, 'content-type': 'application/x-www-form-urlencoded' };

  it.each([
    ['a header', { authorization, 'x-amz-target': 'Topics.Publish' }, '{}', 'Publish'],
    ['a form', form, 'Message=a&NextAction=b&Action=Publish', 'Publish'],
    ['the bytes of a form', form, Buffer.from('Action=Publish&Message=a'), 'Publish'],
    ['no other body', { authorization }, 'Action=secret', undefined],
  ])('has its operation in %s', (_, headers, body, operation) => {
    expect(readSignedCall(headers, body)).toEqual({ service: 'sns', operation });
  });

  it('shows nothing of a form that is not for AWS', () => {
    expect(readSignedCall({ ...form, authorization: 'Bearer a' }, 'Action=secret')).toEqual({});
  });
});
