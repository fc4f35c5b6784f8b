// Runs a command with the settings of somebody who works with AWS and Holdfast. A server on loopback
// stands for that person's endpoint. Fails if the command fails, or sends a request there.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const [command, ...words] = process.argv.slice(2);
const requests = [];
const endpoint = createServer((request, response) => {
  requests.push(request.headers['x-amz-target'] ?? request.url);
  response.writeHead(400).end('{}');
});
await once(endpoint.listen(0, '127.0.0.1'), 'listening');

const folder = mkdtempSync(join(tmpdir(), 'holdfast-user-'));
process.once('exit', () => rmSync(folder, { recursive: true }));
const settings = {
  AWS_CONFIG_FILE: join(folder, 'config'),
  AWS_SHARED_CREDENTIALS_FILE: join(folder, 'credentials'),
  AWS_PROFILE: 'work',
  AWS_REGION: 'ap-southeast-2',
  AWS_DEFAULT_REGION: 'ap-southeast-2',
  AWS_ENDPOINT_URL: `http://127.0.0.1:${endpoint.address().port}`,
  HOLDFAST_TABLE: 'production',
  HOLDFAST_NAMESPACE: 'shop',
  TZ: 'Australia/Sydney',
  LANG: 'de_DE.UTF-8',
  EDITOR: 'false',
  VISUAL: 'false',
};
writeFileSync(
  settings.AWS_CONFIG_FILE,
  '[default]\nregion = us-west-2\n[profile work]\nretry_mode = adaptive\n',
);
writeFileSync(
  settings.AWS_SHARED_CREDENTIALS_FILE,
  '[work]\naws_access_key_id = work\naws_secret_access_key = work\n',
);

const child = spawn(command, words, { env: { ...process.env, ...settings }, stdio: 'inherit' });
const [code] = await once(child, 'exit');
if (requests.length > 0) {
  const kinds = [...new Set(requests)].join(', ');
  console.error(`${command} has sent requests to the user's endpoint: ${kinds}`);
}
process.exit(requests.length > 0 ? 1 : (code ?? 1));
