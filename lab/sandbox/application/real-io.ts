/**
 * Work that completes in real time would make a run unrepeatable, and a test must not charge a real credit card a
 * thousand times. The usual ways to cause an effect therefore throw before they have one. An async hook notices all other
 * real work, although it cannot prevent it. This guards against mistakes, and is not a security boundary.
 */

import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import dns from 'node:dns';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import workerThreads from 'node:worker_threads';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { captureStack } from '../call-site.ts';
import { continueAfter } from '../computation.ts';
import { type Computer, withEnvironment } from '../environment.ts';
import type { Patches } from '../patches.ts';
import { refuse, USE_OUTSIDE } from './refusal.ts';
import { loadingThreads } from './threads.ts';

const FILE_CHANGES = [
  'writeFile',
  'appendFile',
  'copyFile',
  'cp',
  'truncate',
  'mkdir',
  'rename',
  'rm',
  'rmdir',
  'unlink',
  'mkdtemp',
  'link',
  'symlink',
  'chmod',
  'chown',
  'utimes',
];
const PROCESS_EVENTS = /^(SIG[A-Z\d]+|exit|beforeExit|uncaughtException|unhandledRejection)$/;
const REAL_WORK =
  /^(FSREQ|FSEVENT|FILEHANDLE|STATWATCHER|TCP|UDP|PIPECONNECT|PROCESS|GET\w+INFO|QUERYWRAP$|WORKER$|[A-Z\d]+REQUEST$)/;

export function refuseRealEffects(patches: Patches<SimulatedThread>): void {
  const forbid = (prefix: string, object: object, names: readonly string[], advice?: string): void => {
    for (const name of names) {
      patches.substitute(object, name, (thread) => {
        throw refuse(thread, `${prefix}${name}()`, advice);
      });
    }
  };
  forbid('http.', http, ['request', 'get']);
  forbid('https.', https, ['request', 'get']);
  forbid('socket.', net.Socket.prototype, ['connect']);
  forbid('socket.', dgram.Socket.prototype, ['bind', 'send']);
  forbid(
    'server.',
    net.Server.prototype,
    ['listen'],
    "Call the handlers directly, for example with Fastify's inject()",
  );
  for (const object of [dns, dns.promises]) forbid('dns.', object, ['lookup', 'resolve']);
  forbid('', childProcess, ['spawn', 'fork', 'exec', 'execFile', 'spawnSync', 'execSync', 'execFileSync']);
  forbid('new ', workerThreads, ['Worker'], 'Use the `cluster` that `app` is given, and do not call start()');
  forbid('process.', process, ['exit'], 'Throw the error instead');
  forbid('fs.', fs, [...FILE_CHANGES, 'createWriteStream']);
  forbid('fs.', fs.promises, FILE_CHANGES);
  for (const name of FILE_CHANGES) {
    patches.substitute(fs, `${name}Sync`, (thread, { real }) => {
      if (mayChangeFiles(thread)) return real();
      throw refuse(thread, `fs.${name}Sync()`);
    });
  }
  refuseOpeningToWrite(patches, fs, 'open');
  refuseOpeningToWrite(patches, fs, 'openSync');
  refuseOpeningToWrite(patches, fs.promises, 'open');
}

/** The member's thread keeps the files of SQLite, and a module loader may keep a cache. */
function mayChangeFiles(thread: SimulatedThread): boolean {
  return !thread.name.endsWith(' app') || loadingThreads.has(thread);
}

function refuseOpeningToWrite(patches: Patches<SimulatedThread>, object: object, name: string): void {
  const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC } = fs.constants;
  patches.substitute(object, name, (thread, { given: [, flags], real }) => {
    const writes =
      typeof flags === 'string'
        ? /[wa+]/.test(flags)
        : (Number(flags) & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0;
    if (!writes || mayChangeFiles(thread)) return real();
    throw refuse(thread, `fs.${name}()`);
  });
}

/** The signals and the end of the real process do not concern a simulated one, whose listeners would disable Ctrl-C. */
export function ignoreProcessListeners(patches: Patches<SimulatedThread>): void {
  for (const name of ['on', 'addListener', 'prependListener'])
    patches.substitute(process, name, (_thread, { given: [event], real }) =>
      PROCESS_EVENTS.test(String(event)) ? process : real(),
    );
}

/** Lets the application print. A test runner or a logger may use real timers and I/O for that. */
export function allowOutput(patches: Patches<SimulatedThread>): void {
  for (const name of ['log', 'info', 'warn', 'error', 'debug', 'trace', 'table', 'dir'])
    patches.substitute(console, name, (_thread, { real }) => withEnvironment(undefined, real));
  for (const stream of [process.stdout, process.stderr])
    patches.substitute(stream, 'write', (_thread, { real }) => withEnvironment(undefined, real));
  patches.substitute(fs, 'write', (_thread, { given: [fd], real }) =>
    fd === 1 || fd === 2 ? withEnvironment(undefined, real) : real(),
  );
}

/** Fails the run if a new async resource would complete in real time. */
export function checkResource(
  thread: SimulatedThread,
  type: string,
  resource: object,
  computer: Computer,
): void {
  if (loadingThreads.has(thread)) return;
  const isTimer = type === 'Timeout' || type === 'Immediate';
  if (!isTimer && type !== 'MESSAGEPORT' && !REAL_WORK.test(type)) return;
  const { stack } = Object(captureStack());
  // The synchronous functions of crypto create resources too, and `node:http` caches its date with a timer.
  if (/(Sync|utcDate)\b.*\(node:/.test(stack)) return;
  if (type === 'Immediate' && stack.includes('node:internal/blob'))
    adoptImmediate(computer, Object(resource));
  else if (isTimer)
    refuse(
      thread,
      'a real timer',
      'The timer function was saved before the test began: give `app` as the path of a module',
    );
  // Node reads the module's file, or first asks the thread of the resolve hook through a port.
  else if (stack.includes('node:internal/modules/esm/'))
    refuse(thread, 'a dynamic import()', 'Use a static import instead');
  else if (type !== 'MESSAGEPORT')
    refuse(thread, `real asynchronous work (${type})`, `${USE_OUTSIDE}, or call the synchronous function`);
}

/** Moves the callback of a real immediate into the simulation. Node.js yields with one between the chunks of a `Blob`. */
function adoptImmediate(computer: Computer, immediate: { _onImmediate(): void }): void {
  continueAfter(computer, null, immediate._onImmediate);
  immediate._onImmediate = () => {};
}
