import type { StreamRecord } from '../../../functions/fanout/stream-record.ts';
import type { ItemChange } from '../../../lib/testing/emulator/tables.ts';

/** Returns the record that DynamoDB Streams makes of a change of the table in memory. */
export function streamRecordOf(
  { key, before, after }: ItemChange,
  sequenceNumber: number,
  wallMs: number,
): StreamRecord {
  return {
    eventName: before === undefined ? 'INSERT' : after === undefined ? 'REMOVE' : 'MODIFY',
    dynamodb: {
      ApproximateCreationDateTime: Math.floor(wallMs / 1_000),
      SequenceNumber: `${sequenceNumber}`,
      Keys: key,
      OldImage: before,
      NewImage: after,
    },
  } as StreamRecord;
}
