import type { Difference } from './compare.ts';
import type { Change } from './evidence.ts';
import { drawScenario } from './scenario.ts';
import type { Pair } from './versions.ts';
import type { Finding } from './weigh.ts';

const CONTEXT_LENGTH_MAX = 200;

function describeChanges(changes: readonly Change[]): string {
  const round = (number: number) => Number(number.toPrecision(3));
  const texts = changes.map(
    ({ measure, before, after }) => `${measure} ${round(before)} → ${round(after)}`,
  );
  return texts.join(', ') || 'nothing';
}

function describeFields(fields: object): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => (value === true ? name : `${name}=${value}`))
    .join(' ');
}

function describeScenario(id: string): string[] {
  const { load, settings, history } = drawScenario(id);
  return [
    describeFields({ ...load, ...settings }),
    history.map(describeFields).join(' + ') || 'a healthy table',
  ];
}

export function describeDifference(
  { id, shared, before, after }: Difference,
  { from, to }: Pair,
): string {
  return [
    `${id} differs between ${from} (-) and ${to} (+):`,
    ...describeScenario(id),
    ...shared.map((event) => `  ${event.slice(0, CONTEXT_LENGTH_MAX)}`),
    `- ${before}`,
    `+ ${after}`,
    `To repeat: npm run compare -- --from ${from} --to ${to} ${id}`,
  ].join('\n    ');
}

export function listDifferences(differences: readonly Difference[]): string {
  const ids = differences.map(({ id }) => id).join(' ');
  return `All: ${ids}\nFor an intended change, see test/behavior/intended/README.md.`;
}

export function describeFinding({ id, harms, gains, seeds, codes }: Finding): string {
  return [
    `${id} is worse: ${describeChanges(harms)}`,
    `better: ${describeChanges(gains)}; ${seeds} seeds; ${codes.join(' ') || 'no errors'}`,
    ...describeScenario(id),
  ].join('\n    ');
}
