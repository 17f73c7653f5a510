// Runs one of the cases with the classes of bytes from another realm, as Vitest's environment `jsdom` installs them.
// usage: node other-realm.mjs CASE DIRECTORY
import { runInNewContext } from 'node:vm';

const window = runInNewContext('globalThis');
for (const name of Object.getOwnPropertyNames(window))
  if (/^(ArrayBuffer|(Uint|Int|Float)\d+(Clamped)?Array)$/.test(name)) globalThis[name] = window[name];

const { cases } = await import('./other-realm-cases.mjs');
await cases[process.argv[2]](process.argv[3]);
console.log('passed');
