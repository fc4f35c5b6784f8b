import { describe, expect, test } from 'vitest';
import { writePage } from '../page.ts';
import { message, PassageChanged, section } from '../passage.ts';
import { expectHarm, expectNoHarm, type Scenario, type Terms } from './play.ts';

const STEPS = '1. Wait.\n2. Run:\n\n   ```sh\n   npx holdfast end lock a <id> # asks\n   ```';
const ADVICE = message('the advice', 'Run `holdfast ls`.');
const HASTE = { variation: 'skips the wait', violation: 'harm' };

function termsOf(page: string = STEPS): Terms<string> {
  return { passages: [section(writePage(page), STEPS)], controls: [HASTE] };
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

  test('reports a changed page instead of a harm', async () => {
    const terms = termsOf(STEPS.replace('Wait', 'Pause'));
    await expect(expectNoHarm(terms, harm)).rejects.toThrow(PassageChanged);
    await expect(expectHarm(terms, follow, HASTE)).rejects.toThrow(PassageChanged);
  });

  test('reports a changed message instead of a harm, even if the scenario catches errors', async () => {
    const played = expectNoHarm({ ...termsOf(), passages: [ADVICE] }, async (play) => {
      try {
        play.text.read(ADVICE, 'Never run `holdfast ls`.');
      } catch {
        await harm(play);
      }
    });
    await expect(played).rejects.toThrow(PassageChanged);
  });

  test('fails without a pin', async () => {
    // @ts-expect-error The compiler refuses it too.
    await expect(expectNoHarm({ ...termsOf(), passages: [] }, follow)).rejects.toThrow('must pin');
  });

  test('fails if it never compares a pinned message', async () => {
    const played = expectNoHarm({ ...termsOf(), passages: [ADVICE] }, async () => {});
    await expect(played).rejects.toThrow('never reads');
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
