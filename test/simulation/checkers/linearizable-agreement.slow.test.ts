import { describe, expect, it } from 'vitest';
import { isLinearizableByDefinition } from './brute-force.ts';
import { fencedMutexModel, type MutexInput, type MutexOutput } from './fenced-mutex.ts';
import { completed, type History, prefixUntil, unknown } from './history.ts';
import { checkLinearizable } from './linearizable.ts';
import type { Model } from './model.ts';
import { type RegisterInput, type RegisterOutput, registerModel } from './models.ts';
import { type Seeded, seeded } from './seeded.ts';
import { narrowByTokens } from './token-order.ts';

const HISTORIES = 2_000;

/** Draws a tiny history with random responses from few values, so that some are valid. */
function tinyHistory<Input, Output>(
  random: Seeded,
  draw: (random: Seeded) => { readonly input: Input; readonly output: Output },
): History<Input, Output> {
  const length = 1 + random.below(5);
  return Array.from({ length }, (_, index) => {
    const { input, output } = draw(random);
    const process = `${index}`;
    // Few different times, so that many operations overlap or touch.
    const calledAt = random.below(8);
    if (random.chance(0.2)) return unknown(process, calledAt, input);
    return completed(process, calledAt, calledAt + random.below(5), input, output);
  });
}

function drawRegister(random: Seeded): { input: RegisterInput; output: RegisterOutput } {
  const value = () => 1 + random.below(2);
  const output: RegisterOutput = { kind: random.chance(0.7) ? 'written' : 'refused' };
  switch (random.below(3)) {
    case 0:
      return { input: { kind: 'read' }, output: { kind: 'value', value: value() } };
    case 1:
      return { input: { kind: 'write', value: value() }, output: { kind: 'written' } };
    default:
      return { input: { kind: 'cas', from: value(), to: value() }, output };
  }
}

function drawMutex(random: Seeded): { input: MutexInput; output: MutexOutput } {
  const token = 1 + random.below(3);
  const output: MutexOutput = { kind: random.chance(0.7) ? 'done' : 'lost' };
  return random.chance(0.5)
    ? { input: { kind: 'release', token }, output }
    : { input: { kind: 'acquire' }, output: { kind: 'granted', token } };
}

function beforeLastReturn<Input, Output>(history: History<Input, Output>): History<Input, Output> {
  const returns = history.map(({ returnedAt }) => returnedAt).filter(Number.isFinite);
  const last = Math.max(...returns);
  return prefixUntil(history, Math.max(-1, ...returns.filter((moment) => moment < last)));
}

function expectAgreement<State, Input, Output>(
  model: Model<State, Input, Output>,
  draw: (random: Seeded) => { readonly input: Input; readonly output: Output },
  narrow?: (history: History<Input, Output>) => History<Input, Output>,
): void {
  const random = seeded(2_026);
  const seen = { good: 0, bad: 0 };
  for (let number = 0; number < HISTORIES; number += 1) {
    const history = tinyHistory(random, draw);
    const expected = isLinearizableByDefinition(history, model);
    const verdict = checkLinearizable(history, model);
    if (verdict.ok !== expected) expect(verdict, JSON.stringify(history)).toBe(expected);
    if (narrow !== undefined) {
      const { ok } = checkLinearizable(narrow(history), model);
      if (ok !== expected) expect(ok, JSON.stringify(history)).toBe(expected);
    }
    if (!verdict.ok && verdict.anomaly === 'not-linearizable') {
      expect(isLinearizableByDefinition(verdict.failing, model)).toBe(false);
      expect(isLinearizableByDefinition(beforeLastReturn(verdict.failing), model)).toBe(true);
      expect(isLinearizableByDefinition(verdict.linearizable, model)).toBe(true);
    }
    seen[expected ? 'good' : 'bad'] += 1;
  }
  // Both kinds of histories must occur, or the agreement would mean little.
  expect(Math.min(seen.good, seen.bad)).toBeGreaterThan(HISTORIES / 10);
}

describe('the linearizability check agrees with the definition on 2,000 tiny histories', () => {
  it('of a register', () => expectAgreement(registerModel(1), drawRegister));

  it('of a fenced lock, also when they are narrowed by their tokens', () =>
    expectAgreement(fencedMutexModel, drawMutex, narrowByTokens));
});
