import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installedRoot, programUrl } from '../platform/system/node-bundle.ts';

export const MODULE_FAILED = 'module-failed';

/**
 * The first code of the worker. It must work as a script and as a module, because a worker inherits `--input-type`.
 *
 * A module that was bundled with Kontiki must export `serveMember`, because the worker has no other way to reach that copy.
 * The compile cache is written at once, because a member that is killed would never write it.
 */
export const WORKER_SCRIPT = `import('node:worker_threads').then(async ({ workerData: { port, settings, entry, script, loaders, cache } }) => {
  const modules = await import('node:module');
  if (cache) modules.enableCompileCache(cache);
  const refuse = (why, kind) => { throw Object.assign(new Error(why), { code: '${MODULE_FAILED}', kind }); };
  for (const loader of loaders) (await import(loader)).register();
  const loaded = settings.module && await import(settings.module).catch((error) => refuse(error?.stack ?? String(error), String(error?.code ?? error?.name)));
  const module = { ...loaded?.default, ...loaded };
  let library = module.serveMember ? module : entry && await import(entry);
  if (!library && loaded) refuse("in a bundled application, it must have the line: export { serveMember } from 'kontiki/service'. Or import the definition, and call start({ module: { machine } })");
  if (!library) new Function('require', 'exports', script)(modules.createRequire(process.cwd() + '/'), (library = {}));
  if (cache) modules.flushCompileCache();
  library.serveMember(port, settings, module);
}).catch((error) => process.nextTick(() => { throw error; }));`;

/** Returns the URL of the built `member.ts`, or null if this code has been bundled into an application. */
export function installedEntry(): string | null {
  const root = installedRoot();
  return root === null ? null : programUrl(pathToFileURL(join(root, 'dist/src/service/member.js'))).href;
}
