/**
 * Refuses a release while CHANGELOG.md has notes under "Unreleased", which would belong to no
 * version, or has none for the version. To publish, package.json must also name the repository: npm
 * accepts provenance from no other. npm runs this script before `npm publish`, and before
 * `npm version` changes any file.
 */
import { readFileSync } from 'node:fs';

const changelog = readFileSync(new URL('../CHANGELOG.md', import.meta.url), 'utf8');
const manifest = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
const publishing = process.env.npm_lifecycle_event === 'prepublishOnly';

if (publishing && manifest.repository === undefined) {
  refuse('package.json has no address yet: add "repository", with the URL of this repository.');
}

const sections = new Map();
for (const section of changelog.split(/^## /m).slice(1)) {
  const [heading, ...lines] = section.split('\n');
  sections.set(heading.trim().split(' ')[0], lines.join('\n').trim());
}

if ((sections.get('Unreleased') ?? '') !== '') {
  refuse(
    'CHANGELOG.md has notes under "Unreleased": replace the heading with a version and a date.',
  );
}
// Before `npm version`, package.json still has the old number.
const version = process.env.npm_new_version ?? manifest.version;
if ((sections.get(version) ?? '') === '') {
  refuse(`CHANGELOG.md says nothing about ${version}: add a section "## ${version} (date)".`);
}

function refuse(message) {
  console.error(message);
  process.exit(1);
}
