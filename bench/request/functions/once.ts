/** A function whose `once` gets a new key in each invocation. */
import { randomUUID } from 'node:crypto';
import { Holdfast } from 'holdfast';
import { once } from 'holdfast/once';

const holdfast = new Holdfast();

export const handler = holdfast.handler(() =>
  once(holdfast, `payment/${randomUUID()}`, () => 'paid'),
);
