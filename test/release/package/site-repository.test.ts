import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

/** Runs one statement of the site's configuration, whose imports `npm ci` doesn't install. */
function addressOf(repository: unknown): unknown {
  const configuration = readFileSync('docs/site/.vitepress/config.mjs', 'utf8');
  const [statement] = /^const source =[^;]+;/m.exec(configuration) ?? [];
  return runInNewContext(`${statement} source`, { repository });
}

describe("the site's link to the repository", () => {
  it.each([
    'https://github.com/a-team/hold.js',
    'https://github.com/a-team/hold.js/',
    'https://github.com/a-team/hold.js.git#main',
    'git+https://github.com/a-team/hold.js.git',
    'git+https://user:token@github.com/a-team/hold.js.git',
    'git://github.com/a-team/hold.js.git',
    'git+ssh://git@github.com/a-team/hold.js.git',
    'git+ssh://git@github.com:a-team/hold.js.git',
    'ssh://git@github.com:22/a-team/hold.js.git',
    'git@github.com:a-team/hold.js.git',
    'github.com/a-team/hold.js',
    'github:a-team/hold.js',
    'a-team/hold.js',
  ])('is the web address of %s, as a string or in an object', (url) => {
    expect(addressOf(url)).toBe('https://github.com/a-team/hold.js');
    expect(addressOf({ type: 'git', url })).toBe('https://github.com/a-team/hold.js');
  });

  it.each([
    ['gitlab:team/holdfast', 'https://gitlab.com/team/holdfast'],
    ['bitbucket:team/holdfast', 'https://bitbucket.org/team/holdfast'],
    ['gist:abc123', 'https://gist.github.com/abc123'],
    ['http://git.example.com:8080/team/holdfast.git', 'http://git.example.com:8080/team/holdfast'],
  ])('keeps the host of %s', (url, address) => {
    expect(addressOf(url)).toBe(address);
  });

  it.each([undefined, null, { type: 'git' }])('is left out for %j', (repository) => {
    expect(addressOf(repository)).toBeUndefined();
  });
});
