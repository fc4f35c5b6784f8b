import { styleText } from 'node:util';
import type { Topic } from '../site/site.ts';
import type { Fact } from './facts.ts';
import type { Entry } from './workers.ts';

type Mark = 'failure' | 'recovery' | 'event' | 'routine';

const SIGNS = { failure: '✗', recovery: '✓', event: ' ', routine: ' ' } as const;
const STYLES = { failure: 'red', recovery: 'green', event: 'reset', routine: 'dim' } as const;
/** Events of the site's log that are shown. New front pages are too frequent. */
const TOLD: Readonly<Partial<Record<Topic, Mark>>> = {
  named: 'recovery',
  unnamed: 'event',
  leading: 'recovery',
  members: 'recovery',
  'page-refused': 'recovery',
  limits: 'event',
  sum: 'routine',
  failed: 'routine',
};

/** Prints who did what and when, with marks for failures and recoveries. */
export class Timeline {
  readonly #startMs = Date.now();
  #hasFailed = false;

  write(text: string, style: Style = 'reset'): void {
    console.log(paint(style, text));
  }

  tell(who: string, text: string, mark: Mark = 'event'): void {
    this.#hasFailed ||= mark === 'failure';
    // The first leader is not a recovery.
    const shown = mark === 'recovery' && !this.#hasFailed ? 'event' : mark;
    const seconds = ((Date.now() - this.#startMs) / 1_000).toFixed(1).padStart(5);
    const line = `${seconds} ${SIGNS[shown]} ${who.padEnd(8)}  ${text}`;
    // Error messages can be long.
    this.write(line.slice(0, 100), STYLES[shown]);
  }

  /** Prints an entry of the site's log, if it is of interest. */
  show({ label, text, topic }: Entry): void {
    const mark = TOLD[topic];
    if (mark !== undefined) this.tell(label, text, mark);
  }

  /** Prints a line for each problem. Returns true if all of them were solved. */
  conclude(facts: readonly Fact[]): boolean {
    this.write('\nproblem          solved  what was checked', 'bold');
    for (const { problem, held, proof } of facts) {
      const line = `${problem.padEnd(15)}  ${held ? 'yes   ' : 'BROKEN'}  ${proof}`;
      this.write(line, held ? 'reset' : 'red');
    }
    const broken = facts.flatMap(({ held, problem }) => (held ? [] : problem));
    const seconds = ((Date.now() - this.#startMs) / 1_000).toFixed(0);
    if (broken.length === 0)
      this.write(`\nAll seven are solved, after ${seconds} seconds.`, 'green');
    else this.write(`\nBroken after ${seconds} seconds: ${broken.join(', ')}.`, 'red');
    return broken.length === 0;
  }
}

type Style = 'reset' | 'dim' | 'bold' | 'red' | 'green';

/** Adds color on a terminal, unless `NO_COLOR` is set. */
function paint(style: Style, text: string): string {
  const isPlain = !process.stdout.isTTY || (process.env.NO_COLOR ?? '') !== '';
  return isPlain ? text : styleText(style, text);
}
