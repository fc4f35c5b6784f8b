/**
 * The public API for workloads. In a mixed fleet, every second client runs the previous release,
 * and each function here calls the release that its first argument comes from.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import * as onceApi from '../../../lib/api/once.ts';
import * as recipesApi from '../../../lib/api/recipes.ts';
import * as configApi from '../../../lib/config/index.ts';
import * as groupApi from '../../../lib/group/index.ts';
import * as runtimeApi from '../../../lib/hold/runtime.ts';
import * as coreApi from '../../../lib/index.ts';
import * as namingApi from '../../../lib/naming/index.ts';
import * as transactionApi from '../../../lib/transaction/index.ts';
import { buildRelease, RELEASES } from '../../../scripts/build-release.mjs';

const CURRENT = {
  ...coreApi,
  ...configApi,
  ...groupApi,
  ...namingApi,
  ...onceApi,
  ...recipesApi,
  ...transactionApi,
  runtimeOf: runtimeApi.runtimeOf,
};
const ENTRY_POINTS = ['', '/config', '/group', '/naming', '/once', '/recipes', '/transaction'];

type Release = typeof CURRENT;

let current: Release = CURRENT;
let previous: Release | undefined;

/** Runs simulations in which a build with a planted bug stands in for today's release. */
export async function withBuild<Result>(
  build: Partial<Release>,
  simulate: () => Promise<Result>,
): Promise<Result> {
  current = { ...CURRENT, ...build };
  try {
    return await simulate();
  } finally {
    current = CURRENT;
  }
}

/** Identifies the build that runs as today's release. */
export function currentBuild(): object {
  return current.Holdfast;
}

/** Loads 1.0.0-rc.1, built from git history. It has today's types, but lacks what is newer. */
export function previousRelease(): Release {
  if (previous !== undefined) return previous;
  const require = createRequire(join(buildRelease(RELEASES['1.0.0-rc.1']), 'package.json'));
  const modules = ENTRY_POINTS.map((path) => require(`holdfast${path}`));
  previous = Object.assign({}, ...modules) as Release;
  return previous;
}

/** Creates an instance of the release that the client runs. */
export function createHoldfast(
  client: { readonly isPrevious: boolean },
  options: coreApi.HoldfastOptions,
): coreApi.Holdfast {
  return new (client.isPrevious ? previousRelease() : current).Holdfast(options);
}

function dispatch<Name extends keyof Release>(name: Name): Release[Name] {
  const call = (first: object, ...rest: unknown[]) => {
    const isCurrent = first instanceof current.Holdfast || first instanceof current.Hold;
    const release = isCurrent ? current : (previous ?? current);
    return (release[name] as (...all: unknown[]) => unknown)(first, ...rest);
  };
  return call as Release[Name];
}

export const adopt = dispatch('adopt');
export const barrier = dispatch('barrier');
export const config = dispatch('config');
export const exportHold = dispatch('exportHold');
export const group = dispatch('group');
export const ids = dispatch('ids');
export const latch = dispatch('latch');
export const locks = dispatch('locks');
export const names = dispatch('names');
export const once = dispatch('once');
export const partitions = dispatch('partitions');
export const quota = dispatch('quota');
export const readWriteLock = dispatch('readWriteLock');
export const runtimeOf = dispatch('runtimeOf');
export const schedule = dispatch('schedule');
export const semaphore = dispatch('semaphore');
export const sequence = dispatch('sequence');
export const slots = dispatch('slots');
export const transactions = dispatch('transactions');
