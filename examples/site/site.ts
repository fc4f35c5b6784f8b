/** Setup shared by all processes of the photo site. The variable `LABEL` has the process's label. */
import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { type GroupMember, group } from 'holdfast/group';
import { sequence, slots } from 'holdfast/naming';
import { transactions } from 'holdfast/transaction';
import { z } from 'zod';

export const ALBUMS = ['album/1', 'album/2', 'album/3'] as const;

/** The name of this process, in its log and in the table. */
export const LABEL = process.env.LABEL ?? `process-${process.pid}`;

/** Finds region and credentials in the environment, like every program that uses AWS. */
export function openSite(label = LABEL) {
  const holdfast = new Holdfast({
    table: 'coordination',
    namespace: 'photos',
    label,
    // DynamoDB is faster, but a local table on a busy machine may need this long.
    requestTimeoutMs: 3_000,
  });
  return {
    holdfast,
    /** Transactions on the site's own table, which is also called `site`. */
    site: transactions(holdfast, { tables: { site: ['id'] } }),
    photoNumbers: sequence(holdfast, 'photos'),
    limits: config(holdfast, 'limits', {
      schema: z.object({ photoKb: z.number().int().min(1) }),
      fallback: { photoKb: 4 },
      pollMs: 1_000,
      report: true,
    }),
    serverNumbers: slots(holdfast, 'image-servers', { size: 16 }),
    imageServers: group(holdfast, 'image-servers', { pollMs: 1_000 }),
  };
}

/** Returns an image server's name, such as `img-3` for the id `img-3/host-4/17`. */
export function serverName({ id }: Pick<GroupMember, 'id'>): string {
  return id.replace(/\/.*/, '');
}

/** Events in the site's log. */
export type Topic =
  | 'ready'
  | 'named'
  | 'unnamed'
  | 'leading'
  | 'limits'
  | 'members'
  | 'active'
  | 'stored'
  | 'disk-full'
  | 'sum'
  | 'page-begun'
  | 'page-saved'
  | 'page-refused'
  | 'failed';

/** Logs a line of JSON, with `text` for people and `facts` for programs. */
export function log(topic: Topic, text: string, facts: Readonly<Record<string, unknown>> = {}) {
  const entry = { at: Date.now(), label: LABEL, topic, text, ...facts };
  console.log(JSON.stringify(entry));
}
