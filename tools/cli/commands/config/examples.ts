import { formatExamples } from '../../parsing/format-examples.ts';

export const EXAMPLES = {
  config: formatExamples({
    'Print a document': 'config get limits',
    'See what a change would do': 'config update limits uploads=20 --dry-run',
  }),
  ls: formatExamples({
    'List the documents of one namespace': 'config ls --namespace staging',
  }),
  get: formatExamples({
    'Print the current version': 'config get limits',
    'Print a certain version': 'config get limits --version 7',
  }),
  history: formatExamples({
    'List the last five versions': 'config history limits --limit 5',
  }),
  diff: formatExamples({
    'Show what the newest version has changed': 'config diff limits',
    'Compare two versions': 'config diff limits 5 7',
  }),
  watch: formatExamples({
    'Print a line of JSON after a change': 'config watch limits --json',
  }),
  status: formatExamples({
    'Show which readers have the version in force': 'config status limits',
    'Wait until the readers have version 8': 'config status limits --version 8 --wait',
  }),
  update: formatExamples({
    'See what a change would do': 'config update limits uploads=20 --dry-run',
    'Change a setting, and wait until the readers have it':
      "config update limits payouts=false --wait --note 'the bank is down'",
    'Add a setting': 'config update limits --set-json retries=3',
  }),
  set: formatExamples({
    'See what a file would change in version 7':
      'config set limits limits.json --expect 7 --dry-run',
    'Publish the file, unless somebody has published since version 7':
      'config set limits limits.json --expect 7',
    'Give a file to 10% of the readers, then to 50%, and then to all':
      'config set limits limits.json --expect 7 --rollout 10%:5m,50%:10m',
    'Create a document, unless it exists': 'config set flags flags.yaml --expect 0',
  }),
  edit: formatExamples({
    'Edit a document, and record the reason': "config edit limits --note 'the new servers are up'",
  }),
  delete: formatExamples({
    'Delete a document, unless somebody has published since version 7':
      'config delete limits --expect 7',
  }),
  rollback: formatExamples({
    'Return to version 7': 'config rollback limits --to 7',
  }),
  rollout: formatExamples({
    'Show how far the rollout has come': 'config rollout limits status',
    'Take version 8 back. --version spares the rollout of a later fix':
      "config rollout limits abort --version 8 --note 'uploads fail'",
  }),
} as const;
