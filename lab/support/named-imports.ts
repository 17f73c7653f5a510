import * as crypto from 'node:crypto';
import * as fs from 'node:fs';
import * as fsPromises from 'node:fs/promises';
import * as os from 'node:os';
import * as process from 'node:process';
import * as timers from 'node:timers';
import * as timersPromises from 'node:timers/promises';

/** The namespaces of the built-in modules whose named imports must keep their functions while a test has fakes in place. */
export const namedImports = { crypto, fs, fsPromises, os, process, timers, timersPromises };
