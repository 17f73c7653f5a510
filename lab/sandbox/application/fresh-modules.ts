/**
 * Loads a module and the application's other files again for each simulated process, so that their variables are neither
 * shared nor kept through a crash. Node loads an ES module once per URL, so a resolve hook passes a query on to the
 * imports. Packages, and Kontiki itself, are loaded only once.
 */

import nodeModule from 'node:module';
import { pathToFileURL } from 'node:url';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { OWN_FOLDERS } from '../call-site.ts';
import { enterThread } from './thread-environment.ts';
import { loadingThreads } from './threads.ts';

export type Exports = Readonly<Record<string, unknown>>;

const QUERY = 'kontiki-process';
const SHARED = ['/node_modules/', ...OWN_FOLDERS.map((folder) => pathToFileURL(folder).href)];
const LOAD_TIMEOUT_MS = 60_000;

/** The hook is text, because before Node 22.15 it runs on another thread. It changes only the imports of a fresh module. */
const HOOK = `export function resolve(specifier, context, nextResolve) {
  const number = /[?&]${QUERY}=(\\d+)/.exec(context.parentURL ?? '')?.[1];
  const mark = (found) => {
    const isShared = !found.url.startsWith('file:') || ${JSON.stringify(SHARED)}.some((part) => found.url.includes(part));
    if (number === undefined || isShared) return found;
    const url = new URL(found.url);
    url.searchParams.set('${QUERY}', number);
    return { ...found, url: url.href };
  };
  const found = nextResolve(specifier, context);
  return found.then ? found.then(mark) : mark(found);
}`;

/** Vitest replaces `import()` in a linked package with its own loader, which ignores the hook. It leaves this module alone. */
const NODE_IMPORT = 'export default (url) => import(url)';

const moduleUrlOf = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

let loads = 0;
/** Loads take turns, because they share the cache of CommonJS modules. */
let lastLoad: Promise<unknown> | null = null;

/** Runs the module's top-level code on `thread`. The simulation must not run until the promise has settled. */
export function importAfresh(path: string | URL, thread: SimulatedThread): Promise<Exports> {
  const url = String(path).startsWith('file:') ? new URL(String(path)) : pathToFileURL(String(path));
  url.searchParams.set(QUERY, String(++loads));
  const loading = (lastLoad ?? registerHook()).then(() => load(url, thread));
  lastLoad = loading.catch(() => {});
  return loading;
}

async function load(url: URL, thread: SimulatedThread): Promise<Exports> {
  const { default: nodeImport } = await import(moduleUrlOf(NODE_IMPORT));
  const { cache } = nodeModule.createRequire(url);
  const cached = takeOwnModules(cache);
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    const why = 'its top-level await does not end. No simulated time passes while a module loads';
    timer = setTimeout(() => reject(new Error(why)), LOAD_TIMEOUT_MS);
  });
  loadingThreads.add(thread);
  try {
    const loaded = await Promise.race([enterThread(thread, () => nodeImport(url.href)), timeout]);
    return { ...loaded.default, ...loaded };
  } finally {
    loadingThreads.delete(thread);
    clearTimeout(timer);
    takeOwnModules(cache);
    Object.assign(cache, cached);
  }
}

/** Removes the application's files from the cache of CommonJS modules, and returns them. */
function takeOwnModules(cache: NodeJS.Dict<NodeJS.Module>): NodeJS.Dict<NodeJS.Module> {
  const own = Object.entries(cache)
    .filter(([path]) => !/node_modules|\.node$/.test(path))
    .filter(([path]) => !SHARED.some((part) => pathToFileURL(path).href.includes(part)));
  for (const [path] of own) delete cache[path];
  return Object.fromEntries(own);
}

async function registerHook(): Promise<void> {
  const url = moduleUrlOf(HOOK);
  const { registerHooks } = nodeModule as { registerHooks?: (hooks: object) => void };
  if (registerHooks === undefined) nodeModule.register(url);
  else registerHooks(await import(url));
}
