import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  schedule: formatExamples({
    'List all jobs': 'schedule ls',
    "Find out why a job did or didn't run": 'schedule show report',
  }),
  ls: formatExamples({
    'List all jobs': 'schedule ls',
  }),
  show: formatExamples({
    "Find out why a job did or didn't run": 'schedule show report',
  }),
  check: formatExamples({
    'Check one job, without a scan': 'schedule check report',
    'Check all jobs, and let each be five minutes late': 'schedule check --grace 5m',
  }),
  pause: formatExamples({
    'Pause a job, and tell your colleagues why':
      "schedule pause report --note 'the mail server is down'",
  }),
  resume: formatExamples({
    'Let a paused job run again': 'schedule resume report',
  }),
  run: formatExamples({
    'Request one extra run': 'schedule run report',
  }),
  retry: formatExamples({
    'Repeat a failed run, if its work is safe to repeat':
      'schedule retry report --due 2030-03-18T02:00:00Z --wait',
  }),
  delete: formatExamples({
    'Delete a job after you have removed it from every process': 'schedule delete report',
  }),
} as const;
