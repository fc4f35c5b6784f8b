/** Takes the boundary out of a multipart body, because a client chooses a new one for each retry. */

/** The first line of a multipart body. Hono's copy of a form has one under any content type. */
const BOUNDARY = /^--[^\r\n]{1,70}(?=\r\n)/;
/** The closing line comes last, except for an epilogue, which forms don't have. */
const END_BYTES = 16_384;
const DASHES = Buffer.from('--');

/**
 * Returns the boundary, with its leading dashes, if the body is a multipart one.
 *
 * @param start the first bytes, as Latin-1
 */
export function findBoundary(chunks: readonly Buffer[], start: string): Buffer | undefined {
  const [line] = BOUNDARY.exec(start) ?? [];
  if (line === undefined) return undefined;
  const end = endOf(chunks);
  // Other text can begin with dashes too, such as a comment in SQL, and then that line counts.
  const isEmptyForm = line.endsWith('--') && end.trimEnd() === line;
  return isEmptyForm || end.includes(`${line}--`) ? Buffer.from(line, 'latin1') : undefined;
}

function endOf(chunks: readonly Buffer[]): string {
  let end = '';
  for (const chunk of chunks.toReversed()) {
    if (end.length >= END_BYTES) break;
    end = chunk.subarray(end.length - END_BYTES).toString('latin1') + end;
  }
  return end;
}

/** Yields the body with two dashes in place of each boundary, and copies hardly any of it. */
export function* withoutBoundary(chunks: readonly Buffer[], boundary: Buffer): Generator<Buffer> {
  /** The end of the chunks so far, if a boundary may begin there. */
  let open: Buffer = Buffer.alloc(0);
  for (const chunk of chunks) {
    let rest = open.length === 0 ? chunk : Buffer.concat([open, chunk]);
    for (let at = rest.indexOf(boundary); at >= 0; at = rest.indexOf(boundary)) {
      yield* [rest.subarray(0, at), DASHES];
      rest = rest.subarray(at + boundary.length);
    }
    let at = Math.max(0, rest.length - boundary.length + 1);
    while (boundary.compare(rest, at, rest.length, 0, rest.length - at) !== 0) at += 1;
    yield rest.subarray(0, at);
    open = rest.subarray(at);
  }
  yield open;
}
