import { type Job, type JobResult, runJob } from './jobs.ts';

/** Result of a job, with its cost. */
export interface Delivery<Result extends JobResult = JobResult> {
  readonly result: Result;
  readonly cpuSeconds: number;
  /** Peak memory of the process so far. */
  readonly peakMegabytes: number;
}

/** Runs jobs from the parent process, one after the other. */
export function serveJobs(): void {
  process.on('disconnect', () => process.exit());
  process.on('message', (job: Job) => {
    const before = process.cpuUsage();
    runJob(job).then(
      (result) => {
        const { user, system } = process.cpuUsage(before);
        const cpuSeconds = (user + system) / 1_000_000;
        const peakMegabytes = Math.round(process.resourceUsage().maxRSS / 1_024);
        process.send?.({ result, cpuSeconds, peakMegabytes } satisfies Delivery);
      },
      (error: unknown) => {
        console.error(error);
        process.exit(1);
      },
    );
  });
}
