/**
 * Loads a module and the application's other files again for each simulated process, so that their variables are neither
 * shared nor kept through a crash. Node loads an ES module once per URL, so a resolve hook passes a query on to the
 * imports. Packages, and Kontiki itself, are loaded only once.
 */

import { createRequire, type ResolveHookSync, registerHooks } from 'node:module';
// A test runner's fake timers replace only the globals.
import { clearInterval, setInterval } from 'node:timers';
import { pathToFileURL } from 'node:url';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { OWN_FOLDERS } from '../call-site.ts';
import { enterThread } from './thread-environment.ts';
import { loadingThreads, waitingLoaders } from './threads.ts';

export type Exports = Readonly<Record<string, unknown>>;

const QUERY = 'kontiki-process';
const QUERY_VALUE = new RegExp(`[?&]${QUERY}=(\\d+)`);
const SHARED = ['/node_modules/', ...OWN_FOLDERS.map((folder) => pathToFileURL(folder).href)];
const LOAD_TIMEOUT_MS = 60_000;
/** A module that has begun simulated work is taken to await it, once Node.js has been idle for this many polls. */
const [POLL_MS, IDLE_POLLS] = [1, 3];

/** Vitest replaces `import()` in a linked package with its own loader, which ignores the hook. It leaves this module alone. */
const NODE_IMPORT = `data:text/javascript,${encodeURIComponent('export default (url) => import(url)')}`;

let loads = 0;
/** Loads take turns, because they share the cache of CommonJS modules. */
let lastLoad: Promise<unknown> = Promise.resolve();
/** The URLs of the modules whose packages have been loaded. */
const prepared = new Set<string>();

/** A module whose top-level code has run as far as it can without the simulation. */
export interface Loading {
  /** Null if that code awaits a timer, a socket or a file of the simulation. */
  readonly exports: Exports | null;
  readonly finished: Promise<Exports>;
}

/**
 * Loads the packages of a module, unless that has been done. A package is loaded only once, and may draw random numbers or set
 * timers then. That would make the first run differ from its repetitions, so the first load is a rehearsal.
 *
 * @param spareThread - Returns a thread that belongs to no run.
 */
export async function rehearse(path: string | URL, spareThread: () => SimulatedThread): Promise<void> {
  const href = hrefOf(path);
  if (!prepared.has(href)) await importAfresh(href, spareThread());
  prepared.add(href);
}

const hrefOf = (path: string | URL): string =>
  (String(path).startsWith('file:') ? new URL(String(path)) : pathToFileURL(String(path))).href;

/** Runs the module's top-level code on `thread`. The simulation must not run until the promise has settled. */
export function importAfresh(path: string | URL, thread: SimulatedThread): Promise<Loading> {
  if (loads === 0) registerHooks({ resolve: resolveAfresh });
  const url = new URL(hrefOf(path));
  url.searchParams.set(QUERY, String(++loads));
  const loading = lastLoad.then(() => load(url, thread));
  lastLoad = loading.catch(() => {});
  return loading;
}

async function load(url: URL, thread: SimulatedThread): Promise<Loading> {
  const { default: nodeImport } = await import(NODE_IMPORT);
  const { cache } = createRequire(url);
  const cached = takeOwnModules(cache);
  let timer: NodeJS.Timeout | undefined;
  const standstill = new Promise<null>((resolve, reject) => {
    let [polls, idlePolls] = [0, 0];
    timer = setInterval(() => {
      idlePolls = waitingLoaders.has(thread) && !hasRealRequests() ? idlePolls + 1 : 0;
      if (idlePolls === IDLE_POLLS) resolve(null);
      if (++polls * POLL_MS > LOAD_TIMEOUT_MS) reject(new Error('its top-level await does not end'));
    }, POLL_MS);
  });
  loadingThreads.add(thread);
  try {
    const finished: Promise<Exports> = enterThread(thread, () => nodeImport(url.href)).then(
      (loaded: Exports) => ({
        ...Object(loaded.default),
        ...loaded,
      }),
    );
    return { exports: await Promise.race([finished, standstill]), finished };
  } finally {
    loadingThreads.delete(thread);
    waitingLoaders.delete(thread);
    clearInterval(timer);
    takeOwnModules(cache);
    Object.assign(cache, cached);
  }
}

/** Whether Node.js is reading a file or computing in its thread pool, as it does for an `await import()`. */
const hasRealRequests = (): boolean => process.getActiveResourcesInfo().some((name) => /Req/.test(name));

/** Removes the application's files from the cache of CommonJS modules, and returns them. */
function takeOwnModules(cache: NodeJS.Dict<NodeJS.Module>): NodeJS.Dict<NodeJS.Module> {
  const own = Object.entries(cache)
    .filter(([path]) => !/node_modules|\.node$/.test(path))
    .filter(([path]) => !SHARED.some((part) => pathToFileURL(path).href.includes(part)));
  for (const [path] of own) delete cache[path];
  return Object.fromEntries(own);
}

/** Passes the query of a fresh module on to its imports, and changes no other import. */
const resolveAfresh: ResolveHookSync = (specifier, context, nextResolve) => {
  const found = nextResolve(specifier, context);
  const number = QUERY_VALUE.exec(context.parentURL ?? '')?.[1];
  const isShared = !found.url.startsWith('file:') || SHARED.some((part) => found.url.includes(part));
  if (number === undefined || isShared) return found;
  const url = new URL(found.url);
  url.searchParams.set(QUERY, number);
  return { ...found, url: url.href };
};
