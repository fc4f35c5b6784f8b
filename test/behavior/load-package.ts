import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Library } from '../mutation/load.ts';

const ENTRY_POINTS = [
  '',
  '/config',
  '/functions',
  '/group',
  '/naming',
  '/once',
  '/openfeature',
  '/rate-limit',
  '/recipes',
  '/schedule',
  '/sharing',
  '/testing',
  '/transaction',
  '/web-adapter',
];

/** Loads the library that is built in `folder`, with no state in common with the working tree's. */
export function loadPackage(folder: string): Library {
  // Copies with the same version number share their state through these symbols.
  for (const key of Object.getOwnPropertySymbols(globalThis)) {
    if (key.description?.startsWith('holdfast ')) Reflect.deleteProperty(globalThis, key);
  }
  const require = createRequire(join(folder, 'package.json'));
  return Object.assign({}, ...ENTRY_POINTS.map((entry) => require(`holdfast${entry}`)));
}
