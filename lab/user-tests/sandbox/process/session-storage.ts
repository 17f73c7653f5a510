import { type Environment, reportUse } from '../environment.ts';
import type { Patches } from '../patches.ts';

const storageOfProcess = new WeakMap<object, object>();

/** Gives each simulated process a `sessionStorage` of its own, which ends with it. */
export function simulateSessionStorage(patches: Patches<Environment>): void {
  patches.substituteGetter(globalThis, 'sessionStorage', (environment, { real, callee }) => {
    reportUse(environment, 'sessionStorage', 'the host', callee);
    const { process } = environment;
    return process === undefined ? real() : storageOfProcess.getOrInsertComputed(process, emptyStorage);
  });
}

/** As in a real storage, each item is also a property, unless a method has its name. */
function emptyStorage(): object {
  const items = new Map<unknown, string>();
  const methods = {
    get length() {
      return items.size;
    },
    key: (at: number) => [...items.keys()][at] ?? null,
    getItem: (key: unknown) => items.get(String(key)) ?? null,
    setItem: (key: unknown, value: unknown) => void items.set(String(key), String(value)),
    removeItem: (key: unknown) => void items.delete(String(key)),
    clear: () => items.clear(),
  };
  return new Proxy(Object.create(methods), {
    get: (target, key) => (key in target ? target[key] : items.get(key)),
    set: (_target, key, value) => Boolean(items.set(String(key), String(value))),
    has: (target, key) => key in target || items.has(key),
    deleteProperty: (_target, key) => items.delete(key) || true,
    ownKeys: () => [...items.keys()] as string[],
    getOwnPropertyDescriptor: (_target, key) =>
      items.has(key)
        ? { value: items.get(key), enumerable: true, writable: true, configurable: true }
        : undefined,
  });
}
