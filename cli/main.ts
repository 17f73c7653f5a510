#!/usr/bin/env node
// Runs the command line from the bundle, whose classes a user's module also gets from `kontiki`.

import { programUrl } from '../src/platform/system/node-bundle.ts';
import { enableCompileCache } from '../src/platform/system/node-compile-cache.ts';

enableCompileCache();
const url = programUrl(new URL('./run-in-process.js', import.meta.url));
const { runInProcess }: typeof import('./run-in-process.ts') = await import(url.href);
await runInProcess();
