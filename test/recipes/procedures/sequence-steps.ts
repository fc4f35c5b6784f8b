import { section } from '../passage.ts';

/** The steps that advance a sequence, to which several procedures link. */
export const SEQUENCES = section(
  'docs/restore.md#4. Move the sequences forward',
  `
A restore resets each sequence to an earlier number, so the sequence would issue duplicates. In each namespace, advance
every sequence past the last number that it issued. If a sequence was first used after the restore point, advance it by name.
It isn't in the restored table, so \`--all\` skips it. If the old table is still readable, run \`holdfast ls sequence\` on it
to see each sequence's next number.

\`--to\` takes the next number to issue. For example, if the last invoice in your own data is 48213:

\`\`\`sh
npx holdfast --table coordination-2 --namespace <namespace> sequence advance invoices --to 48214
\`\`\`

Alternatively, if gaps are acceptable in all your sequences, advance them with one command. \`--by\` says how many numbers
to skip. Skip more numbers than your busiest sequence could have advanced since the restore point, including its gaps:

\`\`\`sh
npx holdfast --table coordination-2 --namespace <namespace> sequence advance --all --by 10000000
\`\`\`
`,
);
