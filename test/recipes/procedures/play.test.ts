import { describe, expect, test } from 'vitest';
import { writePage } from '../page.ts';
import { expectHarm, expectNoHarm, type Scenario, type Terms } from './play.ts';

const STEPS = '1. Wait.\n2. Run:\n\n   ```sh\n   npx holdfast end lock a <id> # asks\n   ```';
const HASTE = { variation: 'skips the wait', violation: 'harm' };

function termsOf(): Terms<string> {
  return { sections: [writePage(STEPS)], controls: [HASTE] };
}

const follow: Scenario<string> = async ({ world, text, varies }) => {
  world.check(!varies('skips the wait'), 'harm');
  world.check(text.command('end') === 'holdfast end lock a <id>', 'harm');
};
const harm: Scenario<string> = async ({ world }) => world.check(false, 'harm');

describe('the test of a procedure', () => {
  test('passes unless the scenario does harm', async () => {
    await expectNoHarm(termsOf(), follow);
    await expect(expectNoHarm(termsOf(), harm)).rejects.toThrow('harm');
  });

  test('fails if its section is gone', async () => {
    const terms = { ...termsOf(), sections: [`${writePage(STEPS)}#Free a lock`] };
    await expect(expectNoHarm(terms, follow)).rejects.toThrow('has 0 sections');
  });

  test('fails if a variation has no control', async () => {
    const played = expectNoHarm(termsOf(), async ({ varies }) => void varies('hurries'));
    await expect(played).rejects.toThrow('no control plays');
  });
});

describe('the control of a procedure', () => {
  test('passes only if its variation does the harm that it names', async () => {
    await expectHarm(termsOf(), follow, HASTE);
    const other = { ...HASTE, violation: 'a loss' };
    await expect(expectHarm(termsOf(), follow, other)).rejects.toThrow('a loss');
  });

  test('fails if the scenario ignores its variation', async () => {
    await expect(expectHarm(termsOf(), harm, HASTE)).rejects.toThrow('never asks');
  });

  test('can edit a command, but no prose', async () => {
    const without = (find: string) =>
      expectHarm(termsOf(), follow, { edits: [{ find, replace: '' }], violation: 'harm' });
    await without('<id>');
    await expect(without('Wait')).rejects.toThrow('edits of no command');
  });
});
