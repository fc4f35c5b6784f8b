import { expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { guarantee } from '../../mutation/control.ts';
import { GroupStage } from '../../support/features/groups.ts';
import { Call } from '../../support/stage/call.ts';
import { watchTimers } from '../../support/stage/open-timers.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

guarantee(
  'join() sends nothing until a check has passed, and warns once',
  {
    without: {
      'join-skips-the-first-check': 'sendsNothing',
      'waiting-join-floods-the-log': 'warnsOnce',
    },
  },
  async (library) => {
    const warnings = captureWarnings();
    const stage = new GroupStage(library);
    const a = stage.process('a');
    let isReady = false;
    const joining = new Call(stage.group(a).join({ check: () => isReady }));
    await stage.advance(40_000);
    const sendsNothing = a.sent.length === 0;
    isReady = true;
    await stage.advance(3_000);
    const joins = joining.result?.state === 'joined';
    return { sendsNothing, warnsOnce: warnings.length === 1, joins };
  },
);

guarantee(
  'join() refuses a check whose result is truthy, but not true',
  {
    without: {
      'check-that-cannot-pass-waits': 'areRefused',
      'truthy-check-passes': 'sendsNothing',
    },
  },
  async (library) => {
    const stage = new GroupStage(library);
    const a = stage.process('a');
    const calls = ['PONG', 1, [], new Response(null, { status: 500 })].map(
      (result) => new Call(stage.group(a).join({ check: async () => result as never })),
    );
    await stage.advance(100);
    const areRefused = calls.every(({ error }) => Object(error).code === 'invalid-argument');
    return { areRefused, sendsNothing: a.sent.length === 0 };
  },
);

guarantee(
  'the check and the table share one timeoutMs',
  { without: 'check-doubles-the-timeout' },
  async (library) => {
    captureWarnings();
    const stage = new GroupStage(library);
    const a = stage.process('a');
    a.network.isolate();
    const check = () => sleep(a.clock, 8_000).then(() => true);
    const joining = new Call(stage.group(a).join({ check, timeoutMs: 15_000 }));
    await stage.advance(15_100);
    return Object(joining.error).code === 'store-unavailable';
  },
);

test.each([
  ['service', true],
  ['service', false],
  ['service', null],
  ['service', '/health'],
  ['lambda', () => true],
] as const)('in %s mode, the check %s is refused before any request', async (mode, check) => {
  const stage = new GroupStage();
  const a = stage.process('a', { mode });
  const joining = stage.enters(a, { check: check as never });
  await expect(joining).rejects.toMatchObject({ code: 'invalid-argument', argument: 'check' });
  expect(a.sent).toEqual([]);
});

test.each([
  ['service', undefined],
  ['lambda', undefined],
  ['service', async () => true],
] as const)('in %s mode, the check %s joins with a timeout of 0', async (mode, check) => {
  const stage = new GroupStage();
  await stage.enters(stage.process('a', { mode }), { check, timeoutMs: 0 });
  expect(stage.members()).toEqual(['a']);
});

test.each(['acquire-timeout', 'closed', 'canceled'])(
  'a first check that hangs is aborted with %s, and its late pass adds no member',
  async (code) => {
    const stage = new GroupStage();
    const a = stage.process('a');
    const openTimers = watchTimers(a.clock);
    const caller = new AbortController();
    const signals: AbortSignal[] = [];
    const check = (signal: AbortSignal): Promise<boolean> => {
      signals.push(signal);
      return sleep(stage.clock, 7_000).then(() => true);
    };
    const options = { check, timeoutMs: 5_000, signal: caller.signal };
    const joining = new Call(stage.group(a).join(options));
    await stage.advance(1_000);
    if (code === 'closed') await stage.run(a.holdfast.close());
    if (code === 'canceled') caller.abort({ code });
    await stage.advance(code === 'acquire-timeout' ? 4_001 : 1);
    expect(joining.error).toMatchObject({ code });
    expect(openTimers()).toEqual([]);
    await stage.advance(30_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    expect(a.sent).toEqual([]);
  },
);

const refused = new AggregateError([new Error('ECONNREFUSED')], '');
const unreadable = Object.defineProperty(new Error('disk full'), 'cause', {
  get() {
    throw new Error('no access');
  },
});

test.each<[string, unknown, string]>([
  ['an error without a message', refused, 'ECONNREFUSED'],
  ['a failed fetch', new Error('fetch failed', { cause: refused }), 'fetch failed: ECONNREFUSED'],
  ['a plain object', { message: 'disk full' }, 'disk full'],
  ['a code', { code: 'ENOSPC' }, 'ENOSPC'],
  ['a long string', 'x'.repeat(10_000), `${'x'.repeat(500)}…`],
  ['control characters', new Error('a\n\u001b[2J'), 'a\\u{a}\\u{1b}[2J'],
  ['a getter that throws', unreadable, 'disk full'],
])('the warning and the timeout of a check name the cause: %s', async (_, thrown, cause) => {
  const warnings = captureWarnings();
  const stage = new GroupStage();
  const check = () => Promise.reject(thrown);
  const joining = stage.enters(stage.process('a'), { check, timeoutMs: 10_000 });
  await expect(joining).rejects.toThrow(`has not passed its check after 10000 ms: ${cause}`);
  expect(warnings).toEqual([
    `member 'a' of group 'it' fails its check: ${cause}. join() waits for a pass`,
  ]);
});
