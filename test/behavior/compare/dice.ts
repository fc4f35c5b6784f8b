import { SeededRandom } from '../../../lib/testing/index.ts';

/** Draws continuous parameters, so that a fault can't hide between two fixed points. */
export class Dice extends SeededRandom {
  /** Returns a number with three digits. Each order of magnitude is equally likely. */
  logUniform(from: number, to: number): number {
    return Number((from * (to / from) ** this.fraction()).toPrecision(3));
  }

  /** Like {@link logUniform}, for a whole number from `from` to `to`, inclusive. */
  logInteger(from: number, to: number): number {
    return Math.min(to, Math.floor(this.logUniform(from, to + 1)));
  }
}
