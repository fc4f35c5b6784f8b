/** Passes one upload through `respondOnce`, and prints how much its process has grown, in bytes. */
import { Holdfast } from '../../lib/index.ts';
import { respondOnce } from '../../lib/integrations/http/index.ts';
import { MemoryEngine } from '../../lib/testing/index.ts';

const CHUNK_BYTES = 65_536;
const [kind, size] = process.argv.slice(2);
const [start, end] = kind === 'form' ? ['--b0undary\r\n\r\n', '\r\n--b0undary--\r\n'] : ['#', '#'];

function* chunks(bytes: number): Generator<Uint8Array> {
  yield Buffer.from(start);
  for (let sent = 0; sent < bytes; sent += CHUNK_BYTES) {
    yield crypto.getRandomValues(new Uint8Array(CHUNK_BYTES));
  }
  yield Buffer.from(end);
}

await using holdfast = new Holdfast({ engine: new MemoryEngine() });

async function upload(key: string, bytes: number): Promise<void> {
  const body = ReadableStream.from(chunks(bytes));
  const init = {
    method: 'POST',
    headers: { 'idempotency-key': key },
    body,
    duplex: 'half',
  } as const;
  const request = new Request('http://127.0.0.1/videos', init);
  let received = 0;
  const store = async () => {
    for await (const chunk of request.body ?? []) received += chunk.length;
    return { statusCode: 201 };
  };
  await respondOnce(holdfast, request, store, { caller: 'ada' });
  if (received < bytes) throw new Error(`the work has got ${received} of ${bytes} bytes`);
}

await upload('warm-up', CHUNK_BYTES);
const before = process.memoryUsage.rss();
await upload('measured', Number(size));
console.log(1_024 * process.resourceUsage().maxRSS - before);
