import type { Figure, Target } from './report.ts';
import { median, middleHalf } from './statistics.ts';

/** The time of each batch, for Holdfast and for Powertools. */
export type Times = [ours: number[], peers: number[]];

export function compareTimes(
  name: string,
  [ours, peers]: Times,
  judge: (ratio: number) => Target | undefined,
): Figure[] {
  const ratios = ours.map((ms, round) => ms / (peers[round] ?? 0));
  const [value, spread] = [median(ratios), middleHalf(ratios, 2)];
  return [
    { name: `${name}: holdfast`, value: median(ours), unit: 'ms' },
    { name: `${name}: powertools`, value: median(peers), unit: 'ms' },
    { name: `${name}: ratio`, value, unit: 'times', spread, target: judge(value) },
  ];
}
