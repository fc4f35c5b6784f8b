import { type Finding, VERDICTS } from './compare.ts';
import type { Change } from './evidence.ts';
import { drawScenario, programOf } from './scenario.ts';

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

export function describeFinding({
  id,
  from,
  verdict,
  harms,
  gains,
  seeds,
  codes,
}: Finding): string {
  const { load, settings, history } = drawScenario(id);
  return [
    `${id}, from ${from}, ${verdict}: ${describeChanges(harms)}`,
    `better: ${describeChanges(gains)}; ${seeds} seeds; ${codes.join(' ') || 'no errors'}`,
    describeFields({ ...load, ...settings }),
    history.map(describeFields).join(' + ') || 'a healthy table',
  ].join('\n    ');
}

/** Returns a line for each verdict, which counts its findings by program and gravest harm. */
export function summarize(findings: readonly Finding[]): string[] {
  return VERDICTS.map((verdict) => {
    const kinds = findings
      .filter((finding) => finding.verdict === verdict)
      .map(({ id, harms }) => `${programOf(id)} ${harms[0]?.measure}`);
    const counts = [...new Set(kinds)]
      .sort()
      .map((kind) => `${kind} ${kinds.filter((each) => each === kind).length}`);
    return `${kinds.length} ${verdict}${counts.length > 0 ? `: ${counts.join(', ')}` : ''}`;
  });
}
