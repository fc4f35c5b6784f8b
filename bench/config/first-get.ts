import { strict as assert } from 'node:assert';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { build } from 'esbuild';
import { config } from '../../lib/config/index.ts';
import { createCertificate } from '../../test/integration/runtime-client/tls-table.ts';
import { runOrThrow } from '../../test/support/system/processes.ts';
import type { Section } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';
import { COLD_CALL_METHOD, type ColdCall, measureColdCalls } from '../fleet-size/cold-call.ts';

const FOLDER = '.build/bench/config';

/** @param percent of a rollout that is under way, which has not reached the function */
function getOf(name: string, bytes: number, percent?: number): ColdCall {
  const document = 'a'.repeat(bytes);
  return {
    name,
    roundTrips: 2,
    async prepare(stage) {
      const limits = config(stage.process('publisher').holdfast, 'limits');
      await stage.run(limits.publish(document));
      if (percent === undefined) return;
      const rollout = { steps: [{ percent, forMs: 60_000 }] };
      await stage.run(limits.publish('b'.repeat(bytes), { rollout }));
    },
    async call(holdfast) {
      assert.equal((await config(holdfast, 'limits').get()).value, document);
    },
  };
}

export const firstGet: Section = {
  name: 'first-get',
  async run() {
    return {
      title: 'The first get() of a function',
      method: `${COLD_CALL_METHOD} The aim of one is missed: see contributing/decisions/first-reads.md.`,
      figures: await measureColdCalls([
        getOf('1 KB', 1_000),
        getOf('300 KB', 300_000),
        getOf('300 KB, in a rollout', 300_000, 1),
      ]),
    };
  },
};

/** What a cold function would pay for reading a document's head and version side by side. */
export const secondConnection: Section = {
  name: 'second-connection',
  async run(scale) {
    mkdirSync(FOLDER, { recursive: true });
    const outfile = `${FOLDER}/two-requests.mjs`;
    await build({ entryPoints: ['bench/config/two-requests.ts'], outfile, format: 'esm' });
    const { key, cert } = createCertificate(FOLDER);
    const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) });
    server.on('request', (request, response) => request.resume().on('end', () => response.end()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const processorMsOf = async (order: 'in-turn' | 'together') => {
      const command = [outfile, `${(server.address() as AddressInfo).port}`, order];
      const env = { NODE_EXTRA_CA_CERTS: cert };
      return Number((await runOrThrow(process.execPath, command, { env })).stdout);
    };
    const extraMs: number[] = [];
    try {
      for (let round = 0; round < (scale === 'quick' ? 1 : 31); round += 1) {
        extraMs.push((await processorMsOf('together')) - (await processorMsOf('in-turn')));
      }
    } finally {
      server.close();
    }
    const [value, spread] = [median(extraMs), middleHalf(extraMs, 1)];
    return {
      title: 'Two requests side by side in a new process, beside two in turn',
      method: 'Over TLS on this machine, with one open connection; median of pairs of processes.',
      figures: [{ name: 'additional processor time', value, unit: 'ms', spread }],
    };
  },
};
