import { join, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { bundledUrl, packageRoot, programUrl } from '../platform/system/node-bundle.ts';
import type { MemberSettings } from './settings.ts';

export const MODULE_FAILED = 'module-failed';

/**
 * The first code of the worker. It must work as a script and as a module, because a worker inherits `--input-type`.
 *
 * The replicas run in the copy of Kontiki that the application's module has imported, whichever copy has started the
 * worker. For an installed package, that is the form that was loaded last (`src/platform/copies.ts`). A module that was
 * bundled with Kontiki must export `serveMember`, because the worker has no other way to reach that copy.
 */
export const WORKER_SCRIPT = `import('node:worker_threads').then(async ({ workerData: { port, settings, entries, script, loaders } }) => {
  const refuse = (why, kind) => { throw Object.assign(new Error(why), { code: '${MODULE_FAILED}', kind }); };
  for (const loader of loaders) (await import(loader)).register();
  const loaded = settings.module && await import(settings.module).catch((error) => refuse(error?.stack ?? String(error), String(error?.code ?? error?.name)));
  const module = { ...loaded?.default, ...loaded };
  const form = globalThis[Symbol.for('kontiki.loadedForms')]?.at(-1);
  let library = module.serveMember ? module : entries && await import(entries[form] ?? entries.otherwise);
  if (!library && loaded) refuse("in a bundled application, it must have the line: export { serveMember } from 'kontiki/service'. Or import the definition, and call start({ module: { machine } })");
  if (!library) new Function('require', 'exports', script)((await import('node:module')).createRequire(process.cwd() + '/'), (library = {}));
  library.serveMember(port, settings, module);
}).catch((error) => process.nextTick(() => { throw error; }));`;

/** The URLs of the built `member.ts` in each form. */
interface MemberEntries {
  readonly separate: string;
  readonly bundle: string;
  /** The entry for a worker that has loaded nothing of Kontiki yet. */
  readonly otherwise: string;
}

/** Returns null if this code has been bundled into an application. */
export function installedEntries({ module }: MemberSettings): MemberEntries | null {
  try {
    const root = packageRoot();
    const own = fileURLToPath(import.meta.url);
    if (!['dist/src', 'src'].some((folder) => own.startsWith(join(root, folder) + sep))) return null;
    const separate = pathToFileURL(join(root, 'dist/src/service/member.js'));
    const bundle = bundledUrl(separate);
    // A module can still import Kontiki later, so it needs the form that it would then get.
    const otherwise = module === null ? bundle : programUrl(separate);
    return { separate: separate.href, bundle: bundle.href, otherwise: otherwise.href };
  } catch {
    return null;
  }
}
