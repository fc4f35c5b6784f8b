/** npm installs Holdfast beside any version of an optional peer, so each entry point checks its own. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { runOrThrow } from '../../support/system/processes.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

test.each([
  {
    peer: 'dynalite',
    exports: '{}',
    source: 'lib/local/engine/dynalite.ts',
    call: 'entry.openDynalite()',
    says: /^peer-missing .*needs dynalite 4, not 0.1.0: npm install/,
  },
  {
    peer: 'mqtt',
    exports: '{ MqttClient: class {} }',
    source: 'lib/integrations/mqtt/connect.ts',
    call: 'entry.connect()',
    says: /^peer-missing .*npm install mqtt@5.*HOLDFAST_PEER_MISSING/s,
  },
  {
    peer: 'aedes',
    exports: 'class {}',
    source: 'tools/cli/commands/servers/broker.ts',
    call: 'entry.startBroker(0)',
    says: /^returned undefined/,
  },
  {
    peer: '@opentelemetry/api',
    exports: '{ trace: {} }',
    source: 'lib/integrations/opentelemetry/index.ts',
    call: 'entry.instrument()',
    says: /^peer-missing .*1.3 or newer/,
  },
  {
    peer: '@openfeature/server-sdk',
    exports: '{ ErrorCode: {}, OpenFeatureEventEmitter: class {} }',
    source: 'lib/integrations/openfeature/provider.ts',
    call: 'new entry.HoldfastProvider()',
    says: /^peer-missing .*1.13 or newer/,
  },
  {
    peer: 'aws-cdk-lib/aws-lambda',
    exports: '{ Runtime: { NODEJS_22_X: {} } }',
    source: 'infra/cdk-version.ts',
    call: 'entry.checkCdkVersion()',
    says: /^peer-missing .*needs aws-cdk-lib 2\.\d+/,
  },
])('an old $peer counts as missing', async ({ peer, exports, source, call, says }) => {
  const cwd = temporaryFolder();
  const folder = join(cwd, 'node_modules', peer);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "version": "0.1.0" }');
  writeFileSync(join(folder, 'index.js'), `module.exports = ${exports};`);
  const bundled = {
    bundle: true,
    platform: 'node',
    packages: 'external',
    logLevel: 'error',
  } as const;
  await build({ ...bundled, entryPoints: [source], outfile: join(cwd, 'entry.cjs') });
  const program = `(async (entry) => console.log('returned', await ${call}))(require('./entry.cjs'))
    .catch(({ code, message }) => console.log(code, message));`;
  const { stdout, stderr } = await runOrThrow(process.execPath, ['--eval', program], {
    cwd,
    env: {},
  });
  expect(stdout + stderr).toMatch(says);
});
