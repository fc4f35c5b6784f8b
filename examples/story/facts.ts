/** Checks by the table and the logs that the site solved each problem. */
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocumentClient, paginateScan } from '@aws-sdk/lib-dynamodb';
import type { GroupMember } from 'holdfast/group';
import { serverName } from '../site/site.ts';
import type { Upload } from './visitors.ts';
import type { Entry } from './workers.ts';

/** Quota of all albums together. */
export const QUOTA_BYTES = 1_000_000_000;

export interface Evidence {
  readonly log: readonly Entry[];
  readonly uploads: readonly Upload[];
  /** Number of photos that visitors could still see at the end. */
  readonly seen: number;
  /** Time at which the limit was raised, and the old limit. */
  readonly raised: { readonly at: number; readonly fromKb: number };
  /** The image server that was killed. */
  readonly killed: { readonly address: string };
  /** The server whose disk was full, and the uploads while the front ends knew about that. */
  readonly fullDisk: {
    readonly label: string;
    readonly avoidedAt: number;
    readonly uploads: readonly Upload[];
  };
  /** The image servers before the outage, and afterwards. */
  readonly names: Readonly<Record<'before' | 'after', readonly GroupMember[]>>;
}

/** Result for one problem, with its evidence. */
export interface Fact {
  readonly problem: string;
  readonly held: boolean;
  readonly proof: string;
}

type Item = Readonly<Record<string, unknown>> & { readonly id: string };

export async function gatherFacts(evidence: Evidence): Promise<readonly Fact[]> {
  const items = await readItems();
  const photos = items
    .filter(({ id }) => id.startsWith('photo/'))
    .sort((one, other) => numberOf(one) - numberOf(other));
  return [
    naming(photos, evidence),
    configuration(evidence),
    membership(evidence),
    healthChecks(evidence),
    locks(evidence),
    transactions(items, photos, evidence),
    leaderElection(photos, evidence),
  ];
}

function naming(photos: readonly Item[], { uploads, names }: Evidence): Fact {
  const pictures = new Map(uploads.map(({ number, sha256 }) => [number, sha256]));
  const isRight = photos.every((photo, index) => {
    return numberOf(photo) === index + 1 && photo.picture === pictures.get(index + 1);
  });
  const kept = names.before.filter((old) =>
    names.after.some((now) => serverName(now) === serverName(old) && now.address === old.address),
  );
  const hasAllNames = kept.length === names.before.length;
  const servers = `${kept.length} of ${names.before.length} servers kept their names`;
  return {
    problem: 'naming',
    held: isRight && hasAllNames && photos.length > 0 && photos.length === uploads.length,
    proof: `${servers}; ${uploads.length} uploads have the numbers 1 to ${photos.length}`,
  };
}

function configuration({ log, uploads, raised }: Evidence): Fact {
  const followers = new Set(
    log.filter(({ topic }) => topic === 'limits').map(({ label }) => label),
  );
  const largestKb = (some: readonly Upload[]) =>
    Math.max(...some.map(({ bytes }) => bytes)) / 1_000;
  const beforeKb = largestKb(uploads.filter(({ at }) => at < raised.at));
  const afterKb = largestKb(uploads.filter(({ at }) => at >= raised.at));
  const sizes = `${beforeKb.toFixed(1)} KB before, ${afterKb.toFixed(1)} KB after`;
  return {
    problem: 'configuration',
    held: followers.size >= 2 && beforeKb <= raised.fromKb && afterKb > raised.fromKb,
    proof: `${followers.size} front ends changed their limit: largest photo ${sizes}`,
  };
}

function membership({ log, uploads, killed, seen }: Evidence): Fact {
  const told = log.filter(
    ({ topic, address }) => topic === 'members' && address === killed.address,
  );
  const pictures = `${seen} of ${uploads.length} pictures are there`;
  return {
    problem: 'membership',
    held: told.length >= 2 && seen === uploads.length,
    proof: `${told.length} front ends noticed the death of a server; ${pictures}`,
  };
}

function healthChecks({ log, fullDisk }: Evidence): Fact {
  const { uploads, avoidedAt } = fullDisk;
  const own = log.filter(({ label }) => label === fullDisk.label);
  const refused = new Set(own.flatMap(({ topic, path }) => (topic === 'disk-full' ? path : [])));
  const misled = uploads.filter(({ sha256 }) => refused.has(`/${sha256}`)).length;
  const later = own.filter(({ topic, at }) => topic === 'stored' && at > avoidedAt).length;
  const meanwhile = `${misled} of ${uploads.length} uploads went to an unhealthy server`;
  return {
    problem: 'health checks',
    held: misled === 0 && later > 0,
    proof: `${meanwhile}; it got ${later} after its return`,
  };
}

function locks({ log }: Evidence): Fact {
  const saved = log.flatMap(({ topic, token }) => (topic === 'page-saved' ? Number(token) : []));
  // Pages that an earlier holder of the lock saved over a newer one.
  const old = saved.filter((token, index) => token < (saved[index - 1] ?? 0));
  const refused = log.filter(({ topic }) => topic === 'page-refused').length;
  return {
    problem: 'locks',
    held: refused > 0 && old.length === 0,
    proof: `${saved.length} front pages; of old ones ${refused} refused, ${old.length} let through`,
  };
}

function transactions(items: readonly Item[], photos: readonly Item[], { log }: Evidence): Fact {
  const sums = log.flatMap(({ topic, bytes }) => (topic === 'sum' ? Number(bytes) : []));
  sums.push(sum(items, 'free') + sum(photos, 'bytes'));
  const wrong = sums.filter((bytes) => bytes !== QUOTA_BYTES);
  return {
    problem: 'transactions',
    held: wrong.length === 0,
    proof: `${sums.length} sums of all quota while it moved between albums, ${wrong.length} wrong`,
  };
}

function leaderElection(photos: readonly Item[], { uploads }: Evidence): Fact {
  const pictures = new Map(uploads.map(({ number, sha256 }) => [number, sha256]));
  const right = photos.filter((photo) => pictures.get(numberOf(photo)) === photo.thumbnail);
  const terms = photos.map(({ term }) => Number(term));
  const isInTurn = terms.every((term, index) => term >= (terms[index - 1] ?? 0));
  return {
    problem: 'leader election',
    held: isInTurn && right.length === photos.length,
    proof: `${right.length} thumbnails made by ${new Set(terms).size} leaders, one after the other`,
  };
}

async function readItems(): Promise<readonly Item[]> {
  const client = DynamoDBDocumentClient.from(new DynamoDBClient());
  const items: Item[] = [];
  const scan = { TableName: 'site', ConsistentRead: true };
  for await (const page of paginateScan({ client }, scan)) items.push(...(page.Items as Item[]));
  client.destroy();
  return items;
}

function numberOf({ id }: Item): number {
  return Number(id.replace('photo/', ''));
}

function sum(items: readonly Item[], attribute: string): number {
  return items.reduce((total, item) => total + Number(item[attribute] ?? 0), 0);
}
