import { expect, test } from 'vitest';
import * as documents from '../../../../lib/config/rows.ts';
import * as holds from '../../../../lib/core/hold/row/rows.ts';
import { encodeItem } from '../../../../lib/core/table/codec.ts';
import * as groups from '../../../../lib/group/rows.ts';
import * as claims from '../../../../lib/locks/claims/rows.ts';

test.each([
  ['a hold', holds.rowOf],
  ['claims', claims.rowOf],
  ["a document's head", documents.headOf],
  ['a version', documents.versionOf],
  ["a document's retention", documents.retentionOf],
  ["a group's head", groups.headOf],
  ['a member', groups.memberRowOf],
])('the error for a damaged row of %s names both keys, as text', (_, decode) => {
  const item = encodeItem({
    pk: 'shop#it\n',
    sk: 'part',
    revision: 'edited',
    member: {},
    expiresAt: 1,
  });
  const message = expect.stringContaining(String.raw`pk 'shop#it\u{a}', sk 'part': `);
  expect(() => decode(item)).toThrow(expect.objectContaining({ code: 'row-invalid', message }));
});
