/** The requests to image servers. */
import type { Balancer, Group } from 'holdfast/group';

export const COPIES = 2;

/** Stores a picture on two servers, so that none is lost when one of them dies. */
export async function storePicture(servers: Balancer, id: string, picture: Buffer): Promise<void> {
  let copies = 0;
  // After an outage, a server can be listed under its old and its new id, but it has only one disk.
  for (const address of new Set(servers.owners(id, 10).map((owner) => owner.address))) {
    const request = { method: 'PUT', body: picture, signal: timeout() };
    const response = await fetch(`http://${address}/${id}`, request).catch(() => undefined);
    if (response?.ok) copies += 1;
    if (copies === COPIES) return;
  }
  throw new Error(`only ${copies} image servers took the picture`);
}

/** Tries one server after another, because the group may have changed since the upload. */
export async function loadPicture(
  imageServers: Group,
  servers: Balancer,
  id: string,
): Promise<Buffer | undefined> {
  // A server with a full disk is draining and owns no picture, but it may have the only copy.
  const draining = imageServers.current?.members.filter(({ state }) => state === 'draining') ?? [];
  let failure: unknown;
  for (const { address } of [...servers.owners(id, 10), ...draining]) {
    try {
      const response = await fetch(`http://${address}/${id}`, { signal: timeout() });
      if (response.status >= 500) throw new Error(`${address} responded with ${response.status}`);
      if (response.ok) return Buffer.from(await response.arrayBuffer());
    } catch (error) {
      failure = error;
    }
  }
  // A server that has failed may have the picture.
  if (failure !== undefined) throw failure;
  return undefined;
}

function timeout(): AbortSignal {
  return AbortSignal.timeout(2_000);
}
