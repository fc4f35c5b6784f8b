import { describe, expect, test } from 'vitest';
import {
  type GrantEvent,
  type GrantState,
  LOSSES,
  transition,
} from '../../../../../lib/core/hold/grant/lifecycle.ts';

const at = (ms: number) => ({ monotonicMs: ms, wallMs: ms });
const EVENTS: readonly GrantEvent[] = [
  { kind: 'tick' },
  { kind: 'bound', deadline: at(20) },
  { kind: 'heartbeat', deadline: at(20) },
  { kind: 'abandoned' },
  { kind: 'released' },
  { kind: 'transferred' },
  { kind: 'lost', loss: LOSSES.gone },
  { kind: 'refuted', loss: LOSSES.gone },
];

/** The events that change a state, with their results. */
function changesOf(state: GrantState, nowMs: number): readonly string[] {
  return EVENTS.flatMap((event) => {
    const next = transition(state, event, at(nowMs));
    return next === state
      ? []
      : `${event.kind}: ${'deadline' in next ? next.deadline.wallMs : next.kind}`;
  });
}

describe('the state of a grant', () => {
  test.each([
    ['leased', ['bound: 20']],
    ['bound', ['heartbeat: 20']],
    ['expiring', []],
  ] as const)('when %s is renewed by %j, and by nothing after its deadline', (kind, renewals) => {
    const state = { kind, deadline: at(10) };
    const exits = ['abandoned: 10', 'released: released', 'transferred: transferred', 'lost: lost'];
    expect(changesOf(state, 9)).toEqual([...renewals, ...exits]);
    expect(changesOf(state, 10)).toEqual(EVENTS.map((event) => `${event.kind}: lost`));
  });

  test.each([
    [undefined, /^[^:]*no request has failed. This process may have blocked its event loop/],
    ['throttled', /^the table did not respond in time: throttled$/],
  ])('blames the table for an expiry only if a request has failed: %s', (outage, detail) => {
    const state = transition({ kind: 'bound', deadline: at(10) }, { kind: 'tick' }, at(10), outage);
    const loss = { reason: 'not-renewed', detail: expect.stringMatching(detail) };
    expect(state).toEqual({ kind: 'lost', loss });
  });

  test('is final after the end, unless the response refutes a release', () => {
    expect(changesOf({ kind: 'released' }, 0)).toEqual(['refuted: lost']);
    expect(changesOf({ kind: 'transferred' }, 0)).toEqual([]);
    expect(changesOf({ kind: 'lost', loss: LOSSES.revoked }, 0)).toEqual([]);
  });
});
