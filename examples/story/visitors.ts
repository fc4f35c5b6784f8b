import { createHash, randomBytes, randomInt, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ALBUMS } from '../site/site.ts';

/** A photo whose upload was confirmed. */
export interface Upload {
  /** Time of the first attempt. */
  readonly sentAt: number;
  /** Time of the confirmation. */
  readonly at: number;
  readonly number: number;
  readonly bytes: number;
  readonly sha256: string;
}

/** Time in which a front end hears of an image server that has come back, on a busy machine. */
const PATIENCE_MS = 10_000;

/** Simulated visitors, who upload photos and retry until they get a response. */
export class Visitors {
  readonly uploads: Upload[] = [];
  /** Time that each visitor waits between two uploads. */
  pauseMs = 0;
  readonly #frontEnds: ReadonlyMap<string, string>;
  #visits: readonly Promise<void>[] = [];
  #home = new AbortController();

  /** @param frontEnds current addresses of the front ends by name */
  constructor(frontEnds: ReadonlyMap<string, string>) {
    this.#frontEnds = frontEnds;
  }

  come(count: number, pauseMs: number): void {
    this.pauseMs = pauseMs;
    this.#home = new AbortController();
    this.#visits = Array.from({ length: count }, () => this.#visit(this.#home.signal));
  }

  /** Resolves when the last upload of every visitor is confirmed. */
  async goHome(): Promise<void> {
    this.#home.abort();
    await Promise.all(this.#visits);
  }

  /** Returns the number of photos that the site still shows unchanged. */
  async visitAll(): Promise<number> {
    let right = 0;
    let retries = PATIENCE_MS / 100;
    for (const { sha256 } of this.uploads) {
      const look = () => this.#ask(`/${sha256}`, {});
      let reply = await look();
      for (; reply.status === 404 && retries > 0; retries -= 1) reply = await delay(100).then(look);
      if (sha256Of(reply.body) === sha256) right += 1;
    }
    return right;
  }

  async #visit(home: AbortSignal): Promise<void> {
    while (!home.aborted) {
      const album = ALBUMS[randomInt(ALBUMS.length)];
      const picture = randomBytes(randomInt(1_000, 8_000));
      // Identifies the photo if it has to be sent again.
      const key = randomUUID();
      const request = { method: 'POST', headers: { 'idempotency-key': key }, body: picture };
      const sentAt = Date.now();
      const { status, body } = await this.#ask(`/${album}`, request);
      const known = { sentAt, at: Date.now(), number: Number(body), bytes: picture.length };
      if (status === 201) this.uploads.push({ ...known, sha256: sha256Of(picture) });
      await delay(this.pauseMs);
    }
  }

  /** Tries one front end after another until one responds. */
  async #ask(path: string, request: RequestInit) {
    for (let attempt = randomInt(2); ; attempt += 1) {
      const frontEnds = [...this.#frontEnds.values()];
      const url = `http://${frontEnds[attempt % frontEnds.length]}${path}`;
      try {
        const response = await fetch(url, { ...request, signal: AbortSignal.timeout(5_000) });
        const body = Buffer.from(await response.arrayBuffer());
        if (response.status !== 503) return { status: response.status, body };
      } catch {
        // The photo may have arrived anyway. The next attempt has the same key.
      }
      await delay(100);
    }
  }
}

function sha256Of(picture: Buffer): string {
  return createHash('sha256').update(picture).digest('hex');
}
