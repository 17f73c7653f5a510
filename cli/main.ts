#!/usr/bin/env node
// Runs the command line from the bundle, whose classes a user's module also gets from `kontiki`.

import { programUrl } from '../src/platform/system/node-bundle.ts';
import { enableCompileCache } from '../src/platform/system/node-compile-cache.ts';

/**
 * Mutants and the probes of the scenario fuzzer match the separate files, so their commands use only those. None of
 * them loads a user's module.
 */
function needsSeparateModules([command, ...options]: readonly string[]): boolean {
  return command === 'fuzz' && !options.some((option) => /^--machine(=|$)/.test(option));
}

enableCompileCache();
const separate = new URL('./run-in-process.js', import.meta.url);
const url = needsSeparateModules(process.argv.slice(2)) ? separate : programUrl(separate);
const { runInProcess }: typeof import('./run-in-process.ts') = await import(url.href);
await runInProcess();
