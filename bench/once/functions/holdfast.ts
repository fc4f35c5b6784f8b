/** A function that makes a result of the requested size once for each key. */
import { Holdfast } from 'holdfast';
import { once } from 'holdfast/once';

const holdfast = new Holdfast();

export const handler = holdfast.handler(({ key, bytes }: { key: string; bytes: number }) =>
  once(holdfast, key, () => ({ text: 'x'.repeat(bytes) })),
);
