// By itself, the bundler makes a chunk for every set of entry points and dynamic imports that share a module, which gives
// hundreds of small files. Node.js pays for each file, so only the sets of modules that commonly load together divide the code.
import { resolve, sep } from 'node:path';
import type { ChunkingContext, CodeSplittingGroup } from 'rolldown';

/**
 * The modules that each common kind of thread or process starts from. Such a thread loads no code that it does not import.
 * Any other may load more than it needs, but only from these imports, which include nothing of the lab or the optional peers.
 */
const LOADS: Readonly<Record<string, readonly string[]>> = {
  // The core also runs in a browser, so its chunks must hold no module that imports from Node.js.
  core: ['src/raft-api/index.ts'],
  node: ['src/index.ts', 'src/storage-api/index.ts', 'src/transport/index.ts'],
  client: ['src/client/index.ts'],
  service: ['src/service/index.ts', 'src/web/index.ts'],
  member: ['src/service/member.ts'],
  writer: ['src/sqlite/database/writer-process.ts'],
  query: ['src/sqlite/database/query-process.ts'],
  cli: ['cli/run-in-process.ts'],
  operator: ['cli/operate/cluster/status.ts', 'cli/operate/coordination/kv.ts'],
};

/**
 * Returns a group that puts the modules which the same loads need into one chunk, and names it after them. The chunks have no
 * cycles, because whatever needs a module also needs that module's imports.
 */
export function chunksByLoad(): CodeSplittingGroup {
  let loads: [name: string, modules: Set<string>][] | undefined;
  return {
    debugName: 'chunks-by-load',
    includeDependenciesRecursively: false,
    name(id, context) {
      // A program acts as soon as it is loaded, so it must share its file with no module that others import.
      if (context.getModuleInfo(id)?.importers.length === 0) return null;
      // The lab uses these helpers too, and would load the command line with them.
      if (id.startsWith(resolve('src/tooling') + sep)) return null;
      loads ??= Object.entries(LOADS).map(([name, roots]) => [name, importedBy(roots, context)]);
      const names = loads.filter(([, modules]) => modules.has(id)).map(([name]) => name);
      return names.join('-') || null;
    },
  };
}

function importedBy(roots: readonly string[], context: ChunkingContext): Set<string> {
  const modules = new Set(roots.map((root) => resolve(root)));
  // The loop also visits the modules that it adds.
  for (const id of modules) {
    const module = context.getModuleInfo(id);
    if (module === null) throw new Error(`${id} is not in the bundle`);
    for (const imported of module.importedIds) modules.add(imported);
  }
  return modules;
}
