/** What the commands need to load a TypeScript file of the user's project. */

import { createRequire } from 'node:module';

export type Esbuild = typeof import('esbuild');

const UNSUPPORTED = /^ERR_(UNKNOWN_FILE_EXTENSION|UNSUPPORTED_TYPESCRIPT_SYNTAX|MODULE_NOT_FOUND)$/;

export function isTypeScript(path: string): boolean {
  return /\.[cm]?tsx?$/.test(path);
}

/** Returns the esbuild of the project that a file belongs to, if the project has one. */
export function findEsbuild(path: string): Esbuild | undefined {
  try {
    return createRequire(path)('esbuild');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND') return undefined;
    throw error;
  }
}

/** True for the errors of a Node that can't run TypeScript, or not this TypeScript. */
export function needsEsbuild({ code, name }: NodeJS.ErrnoException): boolean {
  return UNSUPPORTED.test(`${code}`) || name === 'SyntaxError';
}
