import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { environmentFor } from '../../integration/processes/support/command-environment.ts';
import { runProcess } from '../../support/system/processes.ts';
import type { Consumer } from './consumer.ts';

/** Changes the settings in a copy of the packed ticket shop, with the packed command. */
export function describeShopSettings(installed: () => Consumer): void {
  describe("the ticket shop's schemas", () => {
    it('accept the commands of its README, and refuse a hall without seats', async () => {
      const { folder, packageFolder } = installed();
      const cwd = join(folder, 'shop-settings');
      cpSync(join(packageFolder, 'examples/serverless'), cwd, { recursive: true });
      mkdirSync(join(cwd, 'node_modules'));
      symlinkSync(resolve('node_modules/esbuild'), join(cwd, 'node_modules/esbuild'), 'junction');
      await using local = await startLocalTable();
      await using holdfast = new Holdfast({ table: 'shop', clientConfig: local.clientConfig });
      await holdfast.createTable();
      const commands = readFileSync(join(cwd, 'README.md'), 'utf8').match(
        /^(echo|npx holdfast) .*/gm,
      );
      const script = [...(commands ?? []), commands?.at(-1)?.replace('seats=250', 'seats=0')]
        .join('\n')
        .replaceAll('npx holdfast', `node "${packageFolder}/dist/lib/cli/main.mjs"`)
        .replaceAll('<HoldfastTable>', 'shop');
      const env = environmentFor(local.clientConfig.endpoint);
      const { code, stderr } = await runProcess('sh', ['-ec', script], { cwd, env });
      expect(stderr).toContain('nothing was published: seats: ');
      expect(stderr).not.toContain('warning');
      expect(code).toBe(1);
      const { value } = await config(holdfast, 'settings').get();
      expect(value).toEqual({ ordersPerHour: 5, seats: 250 });
    });
  });
}
