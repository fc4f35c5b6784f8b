import { readFileSync } from 'node:fs';
import { ModuleGraph } from '../../../../mutation/module-graph.ts';
import { type Mutant, plant } from '../../../../mutation/mutant.ts';

export type Bug = Pick<Mutant, 'file' | 'find' | 'replace'>;

const FOLDER = 'tools/admin/schemas';
const graphs = new Map<string, ModuleGraph>();

const locate = (file: string) => (/^(lib|tools)\//.test(file) ? file : `${FOLDER}/${file}`);

/** Loads a file of the tools with a bug. `test/mutation` lists only those of the library. */
export async function loadWithBug<Exports>(entry: string, bug: Bug): Promise<Exports> {
  const graph = graphs.get(entry) ?? (await ModuleGraph.of(locate(entry)));
  graphs.set(entry, graph);
  const path = locate(bug.file);
  const source = plant({ ...bug, name: bug.find, realBug: '' }, path, readFileSync(path, 'utf8'));
  return (await graph.run([{ path, source }])) as Exports;
}
