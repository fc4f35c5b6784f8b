/** The requests that the visitors of `npm start` never send. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { loadPicture, requestThumbnail, storePicture } from '../../../examples/site/pictures.ts';
import { type Entry, until } from '../../../examples/story/workers.ts';
import { config } from '../../../lib/config/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { bundle } from '../../../scripts/bundle.mjs';
import { applyEdit, type Edit } from '../../recipes/load.ts';
import { GroupStage } from '../../support/features/groups.ts';
import { killProcess, startProcess } from '../../support/system/processes.ts';

type Bugs = Readonly<Record<string, readonly Edit[]>>;

const BUGS: Bugs = {
  'site/image-server': [
    { find: 'buffer(request).catch(() => undefined)', replace: 'buffer(request)' },
  ],
  'site/front-end': [
    { find: "createHash('sha256').update(picture).digest('hex')", replace: 'key' },
    { find: 'Math.max(PORTION_BYTES, bytes)', replace: 'PORTION_BYTES' },
    { find: 'makeFrontPage().catch', replace: 'makeFrontPage(number).catch' },
    { find: 'function makeFrontPage()', replace: 'function makeFrontPage(number)' },
    { find: 'newest?.number', replace: 'number' },
  ],
};

async function startSite(bugs: Bugs) {
  const log: Entry[] = [];
  const env: NodeJS.ProcessEnv = {
    AWS_REGION: 'local',
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const start = async (program: string, label: string) => {
    const entry = `examples/${program}.ts`;
    const contents = (bugs[program] ?? []).reduce(applyEdit, readFileSync(entry, 'utf8'));
    const file = await bundle(entry, {
      output: `photo-site/${label}.mjs`,
      sourcemap: false,
      plugins: [
        {
          name: 'bugs',
          setup: (build) =>
            build.onLoad({ filter: new RegExp(entry) }, () => ({ contents, loader: 'ts' })),
        },
      ],
    });
    const child = startProcess(process.execPath, [file], { env: { ...env, LABEL: label } });
    onTestFinished(() => killProcess(child));
    createInterface(child.stdout).on('line', (line) => log.push(JSON.parse(line)));
    const isReady = (each: Entry) => each.label === label && each.topic === 'ready';
    return `${(await until(`${label} is ready`, () => log.find(isReady))).address}`;
  };
  const endpoint = await start('story/table', 'table');
  env.AWS_ENDPOINT_URL_DYNAMODB = endpoint;
  const credentials = { accessKeyId: 'local', secretAccessKey: 'local' };
  const clientConfig = { endpoint, region: 'local', credentials };
  const holdfast = new Holdfast({ table: 'coordination', namespace: 'photos', clientConfig });
  onTestFinished(async () => void (await holdfast.close()));
  const site = transactions(holdfast, { tables: { site: ['id'] } });
  await site.transact((tx) => tx.put('site', { id: 'reserve', free: 1_000_000 }));
  await config(holdfast, 'limits').publish({ photoKb: 100 });
  const [web] = await Promise.all([
    start('site/front-end', 'web'),
    ...['host-1', 'host-2'].map((label) => start('site/image-server', label)),
  ]);
  const read = async (id: string) => (await site.read([['site', { id }]]))[0];
  return { holdfast, log, web, read };
}

/** Ends the connection in the middle of an upload. Returns whether the server still responds. */
async function survivesPartialUpload(address: string): Promise<boolean> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
  socket.resume().end('PUT /partial HTTP/1.1\r\nHost: site\r\nContent-Length: 9\r\n\r\nhalf');
  await once(socket, 'close');
  return (await fetch(`http://${address}/partial`).catch(() => undefined))?.status === 404;
}

async function visit(bugs: Bugs) {
  const { holdfast, log, web, read } = await startSite(bugs);
  const ask = (path: unknown, request?: RequestInit) =>
    until('the site responds', async () => {
      const response = await fetch(`http://${web}/${path}`, request);
      const text = await response.text();
      return response.status === 503 ? undefined : { status: response.status, text };
    });
  const upload = (key: number, body = `picture ${key}`, album = 'album/1') =>
    ask(album, { method: 'POST', headers: { 'idempotency-key': `${key}` }, body });

  // The lock keeps these uploads from making a front page, so that the duplicate makes the first.
  const reusedKey = await holdfast.lock('front-page').using(async () => {
    for (let key = 1; key <= 5; key += 1) await upload(key);
    await upload(6, 'x'.repeat(50_000), 'album/2');
    return (await upload(1, 'another picture')).status;
  });
  await upload(5);
  await until('a page is saved', () => log.find(({ topic }) => topic === 'page-saved'));
  const leader = await until('somebody leads', () => holdfast.election('thumbnails').leader());
  return {
    reusedKey,
    firstPicture: (await ask((await read('photo/1'))?.picture)).text,
    freeBytes: (await read('album/2'))?.free,
    frontPage: (await read('front-page'))?.newest,
    survives: await survivesPartialUpload(`${leader.value}`),
  };
}

test('the photo site handles a reused key, and large, duplicate, and partial uploads', async () => {
  expect(await visit({})).toEqual({
    reusedKey: 422,
    firstPicture: 'picture 1',
    freeBytes: 0,
    frontPage: 6,
    survives: true,
  });
});

test('without its protections, each of those uploads damages the photo site', async () => {
  expect(await visit(BUGS)).toEqual({
    reusedKey: 201,
    firstPicture: 'another picture',
    freeBytes: -30_000,
    frontPage: 5,
    survives: false,
  });
});

/** Starts a server that always gives one response, and returns its address. */
async function serve(status: number, body: string): Promise<string> {
  const server = createServer((_, response) => response.writeHead(status).end(body));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Loads a picture from an active and a draining server, which respond with these statuses. */
async function loadFrom(statuses: Readonly<Record<'active' | 'draining', number>>) {
  const stage = new GroupStage();
  for (const [state, status] of Object.entries(statuses)) {
    const address = await serve(status, state);
    const membership = await stage.enters(stage.process(state), { address });
    if (state === 'draining') void membership.drain(60_000);
  }
  const images = stage.group(stage.process('front end'));
  await stage.run(images.follow());
  await stage.advance(5_000);
  return (await loadPicture(images, images.balancer(), 'picture'))?.toString();
}

test('a picture loads from a draining server that has its only copy', async () => {
  expect(await loadFrom({ active: 404, draining: 200 })).toBe('draining');
});

test('a picture counts as missing only if no server has responded with a 5xx', async () => {
  expect(await loadFrom({ active: 404, draining: 404 })).toBeUndefined();
  await expect(loadFrom({ active: 500, draining: 404 })).rejects.toThrow('responded with 500');
});

test('a server that is listed under two ids counts as one copy of a picture', async () => {
  const stage = new GroupStage();
  const address = await serve(201, '');
  for (const id of ['img-0/1', 'img-0/2']) await stage.enters(stage.process(id), { address });
  const images = stage.group(stage.process('front end'));
  await stage.run(images.follow());
  const storing = storePicture(images.balancer(), 'picture', Buffer.from('picture'));
  await expect(storing).rejects.toThrow('only 1 image servers');
});

test('a thumbnail comes from another server if the first responds with an error', async () => {
  const stage = new GroupStage();
  await stage.enters(stage.process('a'), { address: await serve(500, 'error') });
  await stage.enters(stage.process('b'), { address: await serve(200, 'thumbnail') });
  const images = stage.group(stage.process('leader'));
  await stage.run(images.follow());
  const servers = images.balancer({ strategy: 'round-robin' });
  const { signal } = new AbortController();
  expect(await requestThumbnail(servers, Buffer.from('picture'), signal)).toBe('thumbnail');
});
