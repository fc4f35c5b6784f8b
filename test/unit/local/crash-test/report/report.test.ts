import { describe, expect, it } from 'vitest';
import { History } from '../../../../../lib/local/crash-test/report/history.ts';
import { Output } from '../../../../../lib/local/crash-test/report/output.ts';
import { Progress } from '../../../../../lib/local/crash-test/report/progress.ts';
import { VirtualClock } from '../../../../../lib/testing/index.ts';
import { reportOf, startRig } from '../rig.ts';

describe("a crash test's report", () => {
  it('keeps keys, results, output, and errors as text', async () => {
    const { crash } = await startRig();
    const text = 'a\u001b]0;title\u0007\r\u202e\u009b\nB  is killed';
    const check = () => Promise.reject(new Error(text.replace('\n', '')));
    const handler = 'await put(event); console.log(event); return event;';
    const report = await reportOf(crash(handler, { events: [text], check }));
    expect(report).toContain('PutItem data id=a\\u{1b}]0;title');
    expect(report.replaceAll('\n', '')).toMatch(/^[ -~]+$/);
    expect(report).not.toMatch(/^B/m);
  });

  it('keeps both ends of a long history, and the fault', () => {
    const history = new History();
    for (let step = 0; step < 1_000; step += 1) {
      if (step === 500) history.markFault();
      history.add('A', `${Math.min(step, 997)}`);
    }
    const kept = ['A  0', '   (451 more lines)', 'A  499', 'A  500', 'A  501', 'A  997 (3 times)'];
    expect(history.lines()).toEqual(expect.arrayContaining(kept));
    expect(history.lines()).toHaveLength(102);
  });

  it('merges equal calls only if they have ended alike', () => {
    const history = new History();
    const endings = [1, 2, 3].map(() => history.add('A', 'sns Publish'));
    for (const end of endings.slice(0, 2)) end(': fails with 500');
    expect(history.lines()).toEqual(['A  sns Publish: fails with 500 (2 times)', 'A  sns Publish']);
  });

  it('has whole lines of output, without stack traces or colors', () => {
    const output = new Output();
    output.add({ kind: 'printed', stream: 'stdout', text: 'char' });
    output.add({ kind: 'printed', stream: 'stderr', text: 'Error: x\r\n    at run (a.js:1:2)\n' });
    output.add({ kind: 'printed', stream: 'stdout', text: 'ged \u001b[33m7\u001b[39m\nlast' });
    expect(output.lines()).toEqual(['Error: x', 'charged 7', 'last']);
  });

  it('follows a line of progress every ten seconds', async () => {
    const [clock, lines] = [new VirtualClock(), [] as string[]];
    const progress = new Progress(clock, 'a.cjs', (line) => lines.push(line));
    await clock.advance(19_999);
    Object.assign(progress, { done: 5, total: 9 });
    await clock.advance(1);
    progress.stop();
    await clock.advance(60_000);
    expect(lines).toEqual([
      'crashTest a.cjs: 0 of ? runs after 10 s\n',
      'crashTest a.cjs: 5 of 9 runs after 20 s\n',
    ]);
  });
});
