/** A front end: accepts photos from visitors, and keeps the front page up to date. */
import { createHash, randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { ConditionalCheckFailedException, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocumentClient, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { isHoldfastError } from 'holdfast';
import type { Transaction } from 'holdfast/transaction';
import { COPIES, loadPicture, storePicture } from './pictures.ts';
import { ALBUMS, log, openSite } from './site.ts';

/** Quota that a full album gets from the reserve. */
const PORTION_BYTES = 20_000;
const PHOTOS_A_PAGE = 5;
const PAGE_MS = 1_000;

interface Reply {
  readonly status: number;
  readonly body: string | Buffer;
}

const { holdfast, site, photoNumbers, limits, imageServers } = openSite();
const documents = DynamoDBDocumentClient.from(new DynamoDBClient());
await limits.ready();
await imageServers.atLeast(COPIES);
await imageServers.follow();
const servers = imageServers.balancer();

const server = createServer(async (request, response) => {
  const { status, body } = await respond(request).catch((error) => {
    if (isHoldfastError(error, 'fingerprint-mismatch')) return { status: 422, body: '' };
    log('failed', `can't respond: ${error}`);
    return { status: 503, body: '' };
  });
  response.writeHead(status).end(body);
});
server.listen(0, '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  log('ready', 'takes photos', { address: `127.0.0.1:${port}` });
});
process.once('SIGTERM', async () => {
  server.close();
  server.closeAllConnections();
  await holdfast.close();
});
void tellLimits();
void tellMembers();

/** `GET /<sha256>` shows a picture, `POST /<album>` uploads one. */
async function respond(request: IncomingMessage): Promise<Reply> {
  // Servers leave the group while they have no name, as after an outage. Visitors then try again.
  if ((imageServers.current?.members.length ?? 0) < COPIES) return { status: 503, body: '' };
  const path = (request.url ?? '').slice(1);
  if (request.method === 'GET') {
    const picture = await loadPicture(imageServers, servers, path);
    return picture === undefined ? { status: 404, body: '' } : { status: 200, body: picture };
  }
  if (!ALBUMS.some((album) => album === path)) return { status: 404, body: '' };
  const picture = await buffer(request);
  if (picture.length > 1_000 * limits.current.photoKb) return { status: 413, body: '' };
  // The key makes retries safe: the photo is stored once, however often it is sent.
  const key = `${request.headers['idempotency-key'] ?? randomUUID()}`;
  return { status: 201, body: `${await takePhoto(path, key, picture)}` };
}

/** Stores the picture, then adds the photo, its number and its quota in one transaction. */
async function takePhoto(album: string, key: string, picture: Buffer): Promise<number> {
  // Named by its content, so that an upload with a reused key can't replace another picture.
  const pictureId = createHash('sha256').update(picture).digest('hex');
  await storePicture(servers, pictureId, picture);
  const bytes = picture.length;
  const { value: number } = await site.transact(
    async (tx) => {
      const { free, used } = await makeRoom(tx, album, bytes);
      tx.update('site', { id: album }, { set: { free: free - bytes, used: used + bytes } });
      const number = await tx.next(photoNumbers);
      await tx.insert('site', { id: `photo/${number}`, album, bytes, picture: pictureId });
      tx.put('site', { id: 'newest-photo', number });
      return number;
    },
    { key, fingerprint: { album, pictureId } },
  );
  if (number % PHOTOS_A_PAGE === 0) {
    makeFrontPage().catch((error) => log('failed', `can't make the front page: ${error}`));
  }
  return number;
}

/** Moves quota from the reserve to the album if it has too little left for the photo. */
async function makeRoom(tx: Transaction, album: string, bytes: number) {
  const account = await tx.get('site', { id: album });
  const [free, used] = [Number(account?.free ?? 0), Number(account?.used ?? 0)];
  if (free >= bytes) return { free, used };
  const reserve = Number((await tx.get('site', { id: 'reserve' }))?.free ?? 0);
  const portion = Math.max(PORTION_BYTES, bytes);
  if (reserve < portion) throw new Error('the site is full');
  tx.update('site', { id: 'reserve' }, { set: { free: reserve - portion } });
  return { free: free + portion, used };
}

/** Updates the front page. Does nothing if another front end is already doing it. */
async function makeFrontPage(): Promise<void> {
  const attempt = await holdfast.lock('front-page').tryAcquire();
  if (!attempt.acquired) return;
  await using hold = attempt.hold;
  const { token } = hold;
  // Read under the lock. The number of a slow or repeated upload would move the page back.
  const [newest] = await site.read([['site', { id: 'newest-photo' }]]);
  hold.throwIfEnded();
  log('page-begun', 'makes a new front page', { token, takesMs: PAGE_MS });
  await delay(PAGE_MS); // Stands in for the work.
  const update = {
    TableName: 'site',
    Key: { id: 'front-page' },
    UpdateExpression: 'SET newest = :newest',
    ExpressionAttributeValues: { ':newest': newest?.number },
  };
  // The SDK has no time limit, so a silent connection would keep the lock forever.
  const abortSignal = AbortSignal.timeout(5_000);
  try {
    // If this process was paused in the meantime, another one may have saved a newer page.
    await documents.send(new UpdateCommand(hold.fence(update)), { abortSignal });
    log('page-saved', 'saves a new front page', { token });
  } catch (error) {
    if (!(error instanceof ConditionalCheckFailedException)) throw error;
    log('page-refused', 'tries to save its old front page: the fence refuses it', { token });
  }
}

async function tellLimits(): Promise<void> {
  for await (const event of limits.watch()) {
    if (event.type !== 'changed') continue;
    const { version, value } = event;
    log('limits', `takes photos of up to ${value.photoKb} KB now`, { version });
  }
}

async function tellMembers(): Promise<void> {
  for await (const event of imageServers.watch()) {
    const active = event.view.members.filter(({ state }) => state === 'active');
    const addresses = active.map(({ address }) => address);
    log('active', `knows ${active.length} active image servers`, { addresses });
    if (event.type !== 'expired') continue;
    const { address, meta } = event.member;
    // After an outage, a server's old id can expire although the server has joined with a new id.
    if (event.view.members.some((member) => member.address === address)) continue;
    log('members', `sends nothing to the dead ${meta.process} any more`, { address });
  }
}
