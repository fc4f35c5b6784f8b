import { describeReason } from '../../../../lib/config/rollout/rollout-machine.ts';
import { describeRejections } from '../../../admin/config/rejections.ts';
import { columns, duration } from '../../../admin/format/text.ts';
import type { DocumentView, Overview } from '../../../admin/scan/overview.ts';
import type { Context } from '../../context.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { scanAndList } from '../../terminal/scan.ts';

/** `config ls` and `ls config`: one line for each document. */
export function listDocuments(context: Context): Promise<CommandResult> {
  return scanAndList(context, 'documents', formatDocuments);
}

function formatDocuments({ documents, at }: Overview): CommandResult {
  const rows = documents.map((document) => {
    const { name, version, publishedAt, by = '-', isDeleted } = document;
    const number = isDeleted ? `${version} (deleted)` : `${version}`;
    return [number, duration(at - publishedAt), by, rolloutCell(document), name];
  });
  const table = columns(['VERSION', 'AGE', 'BY', 'ROLLOUT', 'NAME'], rows);
  const rejections = documents.flatMap(({ name, rejected }) => describeRejections(name, rejected));
  return { data: documents, text: [table, ...rejections].join('\n') };
}

function rolloutCell({ rolloutState: rollout, rolloutChangedBy: by }: DocumentView): string {
  if (rollout === undefined) return '-';
  const author = by === undefined || rollout.cause === 'elapsed' ? '' : ` (${by})`;
  const reason = describeReason(rollout);
  return `${rollout.state}${author}${reason === undefined ? '' : `: ${reason}`}`;
}
