// A named import of a built-in module keeps its real function while a test runner's fake timers or mocks replace the
// module's property. The bundle is CommonJS, which would see the replacement, so the wrapper of `kontiki/lab` imports
// this file as an ES module first, and the bundle uses what it has stored.

import * as crypto from 'node:crypto';
import * as fs from 'node:fs';
import * as fsPromises from 'node:fs/promises';
import * as os from 'node:os';
import * as process from 'node:process';
import * as timers from 'node:timers';
import * as timersPromises from 'node:timers/promises';

const own = { crypto, fs, fsPromises, os, process, timers, timersPromises };
// This file cannot use `sharedByCopies`, whose module would announce that the separate modules have been loaded.
const KEY = Symbol.for('kontiki.namedImports');
if (!(KEY in globalThis)) Reflect.defineProperty(globalThis, KEY, { value: own });

/** The namespaces of the built-in modules that the lab must reach past a test's fakes. */
export const namedImports: typeof own = { ...own, ...Reflect.get(globalThis, KEY) };
