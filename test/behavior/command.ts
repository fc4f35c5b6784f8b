/** `npm run record` writes the record of behavior, or prints how two versions differ. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { readSettings } from '../commands/program.ts';
import { loadLibrary } from '../mutation/load.ts';
import { record, recordRelease } from './recorder.ts';
import { compare, formatDifferences, formatRecord, parseRecord, RECORD_PATH } from './rows.ts';

const { from, to } = readSettings('record');
const committed = existsSync(RECORD_PATH) ? readFileSync(RECORD_PATH, 'utf8') : '';
const before = from === undefined ? parseRecord(committed) : await recordRelease(from);
const after = await (to === undefined ? record(loadLibrary) : recordRelease(to));
if (from === undefined) writeFileSync(RECORD_PATH, formatRecord(after));
const differences = compare(before, after);
console.log(
  `${formatDifferences(differences)}${differences.length} of ${after.length} rows differ.`,
);
