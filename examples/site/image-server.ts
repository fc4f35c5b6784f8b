/** An image server: stores pictures. One of them is the leader, and makes all thumbnails. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Leadership } from 'holdfast';
import type { Slot } from 'holdfast/naming';
import { schedule } from 'holdfast/schedule';
import { ALBUMS, loadPicture, log, logAs, openSite } from './site.ts';

/** The shortest lease, so that a short outage is enough to cost a server its name. */
const NAME_LEASE_MS = 3_000;

const { holdfast, site, serverNumbers, imageServers } = openSite();
const pictures = new Map<string | undefined, Buffer>();
let lastName: string | undefined;

const server = createServer(async (request, response) => {
  if (request.method === 'PUT') {
    // A sender can die during its upload. Uncaught, that error would end this process too.
    const body = await buffer(request).catch(() => undefined);
    if (body !== undefined) pictures.set(request.url, body);
  }
  const picture = pictures.get(request.url);
  response.writeHead(picture === undefined ? 404 : 200).end(picture);
});
server.listen(0, '127.0.0.1');
await once(server, 'listening');
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
await new Promise<void>((joined) => {
  // Takes the name again after a loss. Ends when the instance closes.
  void serverNumbers.keep((slot) => serveAs(slot, joined), { leaseMs: NAME_LEASE_MS });
});
log('ready', 'keeps pictures');

process.once('SIGTERM', async () => {
  await holdfast.close(); // Leaves the group, too.
  server.close();
  server.closeAllConnections();
});

// Every five seconds, one of the image servers adds up all quota in a consistent read.
schedule(holdfast, 'sums', '*/5 * * * * *', addUp, {
  onError: (error) => log('failed', `can't add up the quota: ${error}`),
});

await imageServers.follow();
const servers = imageServers.balancer();
for (;;) {
  try {
    // Campaigns again after a loss, but ends if the callback throws, even the table's error.
    await holdfast.election('thumbnails').lead(address, makeThumbnails);
    break;
  } catch (error) {
    log('failed', `can't make thumbnails: ${error}`);
    await delay(1_000);
  }
}

/** Is in the group for as long as this server has the slot's number, which makes its name. */
async function serveAs(slot: Slot, joined: () => void): Promise<void> {
  const id = `img-${slot.number}`;
  await using _member = await imageServers.join({ id, address, signal: slot.signal });
  const text = id === lastName ? 'has its name back' : 'takes this name';
  lastName = id;
  logAs(id);
  log('named', `${text}, and joins the group`);
  joined();
  await slot.whenEnded();
  if (slot.ended !== undefined) log('unnamed', 'has lost its name, and leaves the group');
}

/** Photo numbers have no gaps, so a new leader continues after the last number. */
async function makeThumbnails(leadership: Leadership): Promise<void> {
  const { term } = leadership;
  log('leading', 'leads, and makes the thumbnails', { term });
  const [before] = await site.read([['site', { id: 'thumbnails' }]]);
  for (let next = Number(before?.upTo ?? 0) + 1; !leadership.signal.aborted; ) {
    const [photo] = await site.read([['site', { id: `photo/${next}` }]]);
    const picture = photo && (await loadPicture(servers, `${photo.picture}`));
    // There is no new photo, or this process does not know the servers that have its picture yet.
    if (picture === undefined) {
      await delay(200);
      continue;
    }
    // Stands in for a thumbnail.
    const thumbnail = createHash('sha256').update(picture).digest('hex');
    await site.transact((tx) => {
      tx.guard(leadership);
      tx.update('site', { id: `photo/${next}` }, { set: { thumbnail, term } });
      tx.update('site', { id: 'thumbnails' }, { set: { upTo: next } });
    });
    next += 1;
  }
}

async function addUp(): Promise<void> {
  const accounts = await site.read(['reserve', ...ALBUMS].map((id) => ['site', { id }]));
  const sum = (attribute: string) =>
    accounts.reduce((total, account) => total + Number(account?.[attribute] ?? 0), 0);
  const [free, used] = [sum('free'), sum('used')];
  const text = `adds up the quota: photos take ${(used / 1_000).toFixed(0)} KB`;
  log('sum', text, { bytes: free + used });
}
