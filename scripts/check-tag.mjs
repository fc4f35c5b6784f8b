/**
 * Refuses to publish the checked-out commit under a tag that isn't its version, or from outside
 * `main`. Otherwise prints npm's channel for the version: `next` for a prerelease, or `latest`.
 *
 *   node scripts/check-tag.mjs v1.2.0
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** In full, because git would prefer a tag with the name `origin/main`. */
const MAIN = 'refs/remotes/origin/main';

const tag = process.argv[2] ?? '';
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

if (tag !== `v${version}`) {
  refuse(
    `The tag '${tag}' is not v${version}, the version in package.json. ` +
      'Delete the tag, and let `npm version` create it.',
  );
}

// Git exits with 1 for "no", and with another code if it can't answer.
const { status } = git('merge-base', '--is-ancestor', 'HEAD', MAIN);
if (status !== 0) {
  // A shallow clone also answers "no" for a commit that main has moved past.
  const isWhole = git('rev-parse', '--is-shallow-repository').stdout?.trim() === 'false';
  refuse(
    status === 1 && isWhole
      ? `The commit of ${tag} is not on main. Push it to main, and repeat this check.`
      : `Git can't tell whether ${tag} is on main. Fetch the whole history of origin/main.`,
  );
}

console.log(/^[\d.]+-/.test(version) ? 'next' : 'latest');

/** @param {...string} words */
function git(...words) {
  return spawnSync('git', words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
}

/** @param {string} message */
function refuse(message) {
  console.error(message);
  process.exit(1);
}
