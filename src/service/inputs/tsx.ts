// Lets the worker load a TypeScript module in a program that runs under tsx.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Under tsx, replaces the URL of a missing `counter.js` with that of `counter.ts`, as an import of it would. */
export function withSourceFallback(module: string): string {
  const source = module.replace(/^(file:.*\.[cm]?)js$/, '$1ts');
  if (source === module || findTsx() === null) return module;
  return !existsSync(new URL(module)) && existsSync(new URL(source)) ? source : module;
}

/**
 * Returns the URLs of the loaders that the worker must register before it imports the module. Other loaders reach a
 * worker through Node's flags, but tsx registers itself only on the main thread.
 */
export function loadersFor(module: string | null): string[] {
  const from = module !== null && /\.[cm]?tsx?$/.test(module) ? findTsx() : null;
  if (from === null) return [];
  return ['tsx/cjs/api', 'tsx/esm/api'].map((name) => pathToFileURL(createRequire(from).resolve(name)).href);
}

/** If tsx runs this program, returns a file from which it can be resolved. */
function findTsx(): string | null {
  const flags = [...process.execArgv, ...(process.env.NODE_OPTIONS?.split(/\s+/) ?? [])];
  const preloads = flags.map((flag) => flag.replace(/^--\w+=/, ''));
  if (preloads.some((name) => /^tsx(\/esm)?$/.test(name))) return resolve('package.json');
  return preloads.find((name) => /^file:.*\/tsx\/dist\//.test(name)) ?? null;
}
