import { pathToFileURL } from 'node:url';
import type { Library } from '../../mutation/load.ts';

/** Serves a local table to other processes: `<library> <directory> <port>`. */
const [path = '', directory, port] = process.argv.slice(2);
const { startLocalTable }: Library = await import(pathToFileURL(path).href);
await startLocalTable({ directory, port: Number(port) });
