// The manuals up to 1.0.0-rc.18 printed a function that cancels a key by storing an answer as its
// result. Copies of that function keep their only evidence of an open refund under a second key,
// `<key>/cancel/<answer as JSON>`. Canceling the second key would empty the list without a refund.

import type { Result } from './rows.ts';

/** Returns the key whose cancellation by such a copy `listedKey` stands for, if there is one. */
export async function findKeyCanceledByRecipe(
  listedKey: string,
  readResult: (key: string) => Promise<Result | undefined>,
): Promise<string | undefined> {
  // Try each separator, because both the key and the answer can contain one.
  for (const { index, 1: answer } of listedKey.matchAll(/(?<=.)(?=\/cancel\/(.+))/gs)) {
    const key = listedKey.slice(0, index);
    const { outcome } = (await readResult(key)) ?? {};
    if (outcome?.kind === 'returned' && `${outcome.json}` === answer) return key;
  }
  return undefined;
}
