import { describe, expect, it } from 'vitest';
import { checkLock, checkManifest } from './manifest.ts';

describe('the manifest', () => {
  it('must not have dependencies', () => {
    expect(checkManifest({ dependencies: { lodash: '4.17.21' } })).toHaveLength(1);
    expect(checkManifest({ optionalDependencies: { fsevents: '2.3.3' } })).toHaveLength(1);
    expect(checkManifest({ dependencies: {} })).toEqual([]);
  });

  it.each(['^1.2.3', '~1.2.3', '1.2', 'latest', '>=1.0.0', 'file:../a'])(
    'must not have version %s',
    (version) => {
      expect(checkManifest({ devDependencies: { a: version } })).toHaveLength(1);
    },
  );

  it('can have exact versions, and ranges for peers', () => {
    const peerDependencies = { '@aws-sdk/client-dynamodb': '^3.567.0' };
    expect(checkManifest({ devDependencies: { a: '1.2.3-beta.1' }, peerDependencies })).toEqual([]);
  });

  it('must mark peers as optional', () => {
    const peerDependencies = { mqtt: '*' };
    const peerDependenciesMeta = { mqtt: { optional: true } };
    expect(checkManifest({ peerDependencies })).toEqual([
      'package.json:1 peer mqtt is not optional',
    ]);
    expect(checkManifest({ peerDependencies, peerDependenciesMeta })).toEqual([]);
    expect(checkManifest({ peerDependencies: { mqtt: '^5.0.0' }, peerDependenciesMeta })).toEqual([
      expect.stringContaining('can block an install'),
    ]);
  });
});

describe('the lock file', () => {
  it('must not name a registry', () => {
    const packages = { 'node_modules/a': { resolved: 'https://registry.example/a.tgz' } };
    expect(checkLock({ packages })).toEqual([expect.stringContaining('remove its "resolved"')]);
  });

  it('can name a folder of the repository', () => {
    const packages = { 'node_modules/a': { resolved: 'test/a', link: true } };
    expect(checkLock({ packages })).toEqual([]);
  });

  it('must include the packages of other platforms', () => {
    const offering = { 'node_modules/a': { optionalDependencies: { '@a/arm': '1.0.0' } } };
    const complete = { ...offering, 'node_modules/@a/arm': {} };
    expect(checkLock({ packages: offering })).toEqual([expect.stringContaining('@a/arm')]);
    expect(checkLock({ packages: complete })).toEqual([]);
  });
});
