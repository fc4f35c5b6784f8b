/**
 * Starts a long check. Its program is bundled and loaded only after the flags have passed, so that
 * a help or a mistake needn't wait for that. The program gets them from `readSettings`.
 */
import { pathToFileURL } from 'node:url';
import { bundle } from '../../scripts/bundle.mjs';
import { parseOrExit } from './program.ts';

const words = process.argv.slice(2);
const path = await bundle(parseOrExit(words).entry);
process.argv = [process.execPath, path, ...words.slice(1)];
await import(pathToFileURL(path).href);
