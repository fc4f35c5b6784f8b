/** An image server: stores and scales pictures. One of them leads, and saves all thumbnails. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Leadership } from 'holdfast';
import type { Slot } from 'holdfast/naming';
import { schedule } from 'holdfast/schedule';
import { Disk } from './disk.ts';
import { loadPicture, requestThumbnail } from './pictures.ts';
import { ALBUMS, LABEL, log, openSite } from './site.ts';

/** The shortest lease, so that a short outage is enough to cost a server its name. */
const NAME_LEASE_MS = 3_000;
/** A leader whose loop hangs for this long gives way to the next one. */
const STUCK_AFTER_MS = 60_000;

const { holdfast, site, serverNumbers, imageServers } = openSite();
const disk = new Disk();
let lastName: string | undefined;

const server = createServer(async (request, response) => {
  const path = request.url ?? '/';
  // A sender can die during its upload. Uncaught, that error would end this process too.
  const upload = await buffer(request).catch(() => undefined);
  if (upload === undefined) {
    response.writeHead(400).end();
  } else if (request.method === 'PUT') {
    response.writeHead(store(path, upload)).end();
  } else if (request.method === 'POST') {
    response.end(createHash('sha256').update(upload).digest('hex')); // Stands in for a thumbnail.
  } else {
    const picture = disk.read(path);
    response.writeHead(picture === undefined ? 404 : 200).end(picture);
  }
});
server.listen(0, '127.0.0.1');
await once(server, 'listening');
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
await new Promise<void>((joined) => {
  // Takes the name again after a loss or an error. Ends when the instance closes.
  void serverNumbers.keep((slot) => serveAs(slot, joined), {
    leaseMs: NAME_LEASE_MS,
    onError: (error) => log('failed', `can't serve under a name: ${error}`),
  });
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
// Campaigns again after a loss or an error. Ends when the instance closes.
await holdfast.election('thumbnails').lead(address, makeThumbnails, {
  stuckAfterMs: STUCK_AFTER_MS,
  onError: (error) => log('failed', `can't make thumbnails: ${error}`),
});

/** Writes an uploaded picture to the disk, and returns the status of the response. */
function store(path: string, picture: Buffer): number {
  if (!disk.tryWrite(path, picture)) {
    log('disk-full', 'has no space for a picture', { path });
    return 507;
  }
  log('stored', 'stores a picture', { path });
  return 201;
}

/** Is in the group for as long as this server has the slot's number, which makes its name. */
async function serveAs(slot: Slot, joined: () => void): Promise<void> {
  const name = `img-${slot.number}`;
  // With the same id, the next server of this name could hide the crash of this server.
  const id = `${name}/${LABEL}/${slot.token}`;
  // A full disk doesn't stop the heartbeat, so only this check makes front ends avoid the server.
  const check = () => disk.tryWrite('probe', Buffer.alloc(1));
  const meta = { process: LABEL };
  await using _member = await imageServers.join({ id, address, meta, check, signal: slot.signal });
  const text = name === lastName ? `has the name ${name} back` : `takes the name ${name}`;
  lastName = name;
  log('named', `${text}, and joins the group`, { id, address });
  joined();
  await slot.whenEnded();
  if (slot.ended !== undefined) log('unnamed', 'has lost its name, and leaves the group');
}

/** Photo numbers have no gaps, so a new leader continues after the last number. */
async function makeThumbnails(leadership: Leadership): Promise<void> {
  const { term, signal } = leadership;
  log('leading', 'leads, and makes the thumbnails', { term });
  const [before] = await site.read([['site', { id: 'thumbnails' }]], { signal });
  for (let next = Number(before?.upTo ?? 0) + 1; !signal.aborted;) {
    // Also without a new photo, because a leader that has nothing to do is not stuck.
    leadership.reportProgress();
    const [photo] = await site.read([['site', { id: `photo/${next}` }]], { signal });
    const picture = photo && (await loadPicture(imageServers, servers, `${photo.picture}`));
    // There is no new photo, or this process does not know the servers that have its picture yet.
    if (picture === undefined) {
      await delay(200, undefined, { signal });
      continue;
    }
    const thumbnail = await requestThumbnail(servers, picture, signal);
    await site.transact(
      (tx) => {
        tx.guard(leadership);
        tx.update('site', { id: `photo/${next}` }, { set: { thumbnail, term } });
        tx.update('site', { id: 'thumbnails' }, { set: { upTo: next }, mustExist: false });
      },
      { signal },
    );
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
