/** Pastes advice into a real shell, behind the real npx. */
import { chmodSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, test } from 'vitest';
import { config } from '../../../../../lib/config/index.ts';
import { Holdfast } from '../../../../../lib/index.ts';
import { startLocalTable } from '../../../../../lib/local/index.ts';
import { bundle } from '../../../../../scripts/bundle.mjs';
import { environmentFor } from '../../../../integration/processes/support/command-environment.ts';
import { runProcess } from '../../../../support/system/processes.ts';
import { makeProject } from '../../../../support/system/project-folder.ts';

const ROLLBACK = 'npx holdfast config rollback limits --to 1 --yes';

test('an operator can paste the advised abort, and a program still finds it', async () => {
  await using local = await startLocalTable();
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig: local.clientConfig });
  await holdfast.createTable();
  const limits = config(holdfast, 'limits');
  await limits.publish(1);
  await limits.publish(2, { rollout: { steps: [{ percent: 1, forMs: 3_600_000 }] } });
  const cwd = makeProject({
    'package.json': {},
    'node_modules/holdfast/package.json': {},
    'node_modules/.bin/holdfast': `#!/bin/sh\nexec node '${await bundle('tools/cli/main.ts')}' "$@"`,
  });
  chmodSync(join(cwd, 'node_modules/.bin/holdfast'), 0o755);
  const folders = process.env.PATH?.split(delimiter) ?? [];
  const env = {
    ...environmentFor(local.endpoint),
    PATH: folders.filter((folder) => !/node-gyp-bin|\.bin$/.test(folder)).join(delimiter),
    npm_config_offline: 'true',
    npm_config_yes: 'false',
    npm_config_update_notifier: 'false',
  };
  const type = (line: string) => runProcess('sh', ['-c', line], { cwd, env });

  expect((await type(ROLLBACK)).stderr).toContain('`holdfast config rollout limits abort');
  const { stdout } = await type(`${ROLLBACK} 2>&1`);
  const [, advice = ''] = /`([^`]*holdfast [^`]*)`/.exec(stdout) ?? [];
  expect(await type(advice)).toMatchObject({ code: 0 });
  expect(await limits.rollout.status()).toMatchObject({ state: 'aborted' });
  // This advice has an npx of its own, and must not get a second one.
  expect((await type('npx holdfast ls -t absent 2>&1')).stdout).toContain(
    '`npx holdfast table create',
  );
});
