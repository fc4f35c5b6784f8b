import { Logger } from '@aws-lambda-powertools/logger';
import { MetricUnit } from '@aws-lambda-powertools/metrics';
import { openMetrics } from '../metrics.ts';
import type { SweepReport } from './sweep.ts';

const logger = new Logger({ serviceName: 'holdfast-garbage' });

/** Returns a function that reports a run as metrics and as a log line. */
export function measureOf(table: string): (report: SweepReport) => void {
  const metrics = openMetrics('garbage', table);
  return (report) => {
    const { outcome, deleted, spared, failed, passAgeMs } = report;
    if (outcome === 'busy') {
      logger.debug('No pass is due, or another run is active', { ...report });
      return;
    }
    metrics.addMetric('Deleted', MetricUnit.Count, deleted);
    metrics.addMetric('Spared', MetricUnit.Count, spared);
    metrics.addMetric('Failed', MetricUnit.Count, failed);
    metrics.addMetric('PassAge', MetricUnit.Seconds, Math.round(passAgeMs / 1_000));
    metrics.publishStoredMetrics();
    logger.info('Swept', { ...report });
  };
}
