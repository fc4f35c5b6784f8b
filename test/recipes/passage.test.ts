import { describe, expect, test } from 'vitest';
import { writePage } from './page.ts';
import {
  expectMessage,
  expectUnchanged,
  introduction,
  message,
  PassageChanged,
  row,
  section,
} from './passage.ts';

const STEPS = '1. Stop the job.\n2. Release its claim.\n\n> Keep the key.';
const placeOf = (body: string): string =>
  `${writePage(`# Jobs\n\n## Release\n\n${body}\n\n## Other\n\nMore.\n`)}#Release`;

/** Returns the pin that a failure offers, as it would be after pasting it into a test. */
function offeredPin(place: string): string {
  try {
    expectUnchanged(section(place, ''));
  } catch (error) {
    return new Function(`return ${String(error).split('Then pin this:\n')[1]}`)();
  }
  throw new Error('an empty pin has passed');
}

describe('the pin of a section', () => {
  test('ignores where lines break, also in a callout', () => {
    const place = placeOf('1. Stop\n   the job.\n2. Release its claim.\n\n> Keep\n> the key.');
    expect(() => expectUnchanged(section(place, STEPS))).not.toThrow();
  });

  test.each([
    ['reversed advice', STEPS.replace('Keep', 'Never Keep')],
    ['a synonym', STEPS.replace('Stop', 'End')],
    ['a sentence in front', `Avoid these steps.\n\n${STEPS}`],
    ['a sentence at the end', `${STEPS}\n\nThen forget the key.`],
    ['a new subsection', `${STEPS}\n\n### Faster\n\nSkip step 1.`],
    ['a new command', `${STEPS}\n\n\`\`\`sh\nholdfast forget once a\n\`\`\``],
    ['a missing end', STEPS.replace('> Keep the key.', '')],
    ['another order', '1. Release its claim.\n2. Stop the job.\n\n> Keep the key.'],
  ])('names the page, and asks for a review, after %s', (_, body) => {
    const place = placeOf(body);
    expect(() => expectUnchanged(section(place, STEPS))).toThrow(
      `${place} has changed. Review the scenario`,
    );
  });

  test('fails if its heading is gone, or stands twice', () => {
    for (const place of [`${placeOf(STEPS)}d`, placeOf(`${STEPS}\n\n## Release`)]) {
      expect(() => expectUnchanged(section(place, STEPS))).toThrow(PassageChanged);
    }
  });

  test('can be pasted from the failure', () => {
    const body = `Run \`a\\nb\`.\n\n\`\`\`sh\n## no heading\necho \${HOME}\n\`\`\`\n\nWait.`;
    expect(offeredPin(placeOf(body)).trim()).toBe(body);
  });

  test('notices a change in a program without repeating the program', () => {
    const body = '1. Run:\n\n   ```ts\n   stop(); // first\n   ```';
    const pinned = offeredPin(placeOf(body));
    expect(pinned).not.toContain('stop()');
    expectUnchanged(section(placeOf(body), pinned));
    const changed = section(placeOf(body.replace('first', 'last')), pinned);
    expect(() => expectUnchanged(changed)).toThrow(PassageChanged);
  });
});

test('the pin of an introduction ends at the first subsection', () => {
  expectUnchanged(introduction(placeOf(`${STEPS}\n\n### Details\n\nMore.`), STEPS));
  const longer = introduction(placeOf(`${STEPS} Or don't.\n\n### Details`), STEPS);
  expect(() => expectUnchanged(longer)).toThrow(PassageChanged);
});

test('the pin of a row covers all its cells, and no other row', () => {
  const check = (table: string) => expectUnchanged(row(placeOf(table), 'full', '| full | wait |'));
  check('| full | wait |\n| busy | as for full |');
  for (const table of [
    '| full | wait | or not |',
    '| busy | wait |',
    '| full | wait |\n| full | go |',
  ]) {
    expect(() => check(table), table).toThrow(PassageChanged);
  }
});

test('a placeholder in the pin of a message stands for exactly one word', () => {
  const advice = message('the conflict', 'Get version {*}.');
  expectMessage(advice, 'Get version 12.');
  for (const other of ['Get version 12. Or not.', 'Get version .', 'Get version 12?', '']) {
    expect(() => expectMessage(advice, other), other).toThrow('the conflict has changed');
  }
});
