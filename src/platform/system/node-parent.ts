import { statfsSync } from 'node:fs';
import { Socket } from 'node:net';
import { dirname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { encodeMessage, MessageReader } from '../message-stream.ts';
import type { Parent } from '../processes.ts';
import { flushCompileCache } from './node-compile-cache.ts';
import { acceptDirect } from './node-direct.ts';

/**
 * The descriptors of a child's pipes. Messages have one for each direction, because a failed write to a dead child
 * would otherwise discard its last replies. The lifeline belongs to the watchdog.
 */
export const PIPES = { toChild: 3, toParent: 4, lifeline: 5 } as const;
/** The characters that a watchdog writes to the lifeline. */
export const LIFELINE_MARKS = { busy: '.', timeMs: 't', memoryBytes: 'm', freeBytes: 'f' } as const;

/** The variable that tells SQLite where to create temporary files. */
export const TEMPORARY_DIRECTORY = process.platform === 'win32' ? 'TMP' : 'SQLITE_TMPDIR';

const INT32_MAX = 2 ** 31 - 1;

/**
 * The watchdog has a thread of its own, because the main thread can be inside SQLite for any time. The pipe closes when
 * the parent's process or thread ends. `shared` holds a counter that is odd during limited work, and that work's limits.
 * The watchdog counts its own samples instead of the clock, so that a paused machine exceeds no limit.
 */
const WATCHDOG = `
  const { shared, directory, blockBytes } = require('node:worker_threads').workerData;
  const lifeline = new (require('node:net').Socket)({ fd: ${PIPES.lifeline}, readable: true, writable: true });
  const die = () => process.kill(process.pid, 'SIGKILL');
  lifeline.on('error', die).on('end', die).resume();
  let usedUs = 0;
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (user + system - usedUs > 5000) lifeline.write('${LIFELINE_MARKS.busy}');
    usedUs = user + system;
    if (process.ppid !== ${process.ppid}) die();
  }, 500);
  const freeBytes = () => {
    try {
      const { bavail, blocks } = require('node:fs').statfsSync(directory);
      return blocks === 0 || blockBytes === null ? Infinity : bavail * blockBytes;
    } catch {
      return Infinity;
    }
  };
  let work = { count: 0 };
  (function sample() {
    const [count, now] = [Atomics.load(shared, 0), performance.now()];
    if (count === work.count && count % 2 === 0)
      return Promise.resolve(Atomics.waitAsync(shared, 0, count).value).then(sample);
    const rss = process.memoryUsage.rss();
    if (count !== work.count) work = { count, rss, at: now, ms: 0 };
    work.ms += Math.min(now - work.at, 200);
    work.at = now;
    if (work.ms > shared[1]) lifeline.write('${LIFELINE_MARKS.timeMs}', die);
    else if (rss - work.rss > 1024 * shared[2]) lifeline.write('${LIFELINE_MARKS.memoryBytes}', die);
    else if (count % 2 !== 0 && work.ms > 0 && freeBytes() < 65536 * shared[3]) lifeline.write('${LIFELINE_MARKS.freeBytes}', die);
    else setTimeout(sample, 20);
  })()`;

/**
 * Connects a process that `spawnProcess` has started to its parent, which it does not outlive. It ignores the signals
 * that a terminal or a service manager sends to the whole group, because the parent may still be finishing its requests.
 */
export function nodeParent(): Parent {
  const shared = new Int32Array(new SharedArrayBuffer(16));
  const directory = process.env[TEMPORARY_DIRECTORY];
  const workerData = { shared, directory, blockBytes: blockBytesIn(directory ?? '') };
  new Worker(WATCHDOG, { eval: true, workerData, env: {}, execArgv: [] }).unref();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
  // The process ends with SIGKILL, so Node.js would never write its compile cache.
  flushCompileCache();
  const die = (): void => void process.kill(process.pid, 'SIGKILL');
  const input = new Socket({ fd: PIPES.toChild, readable: true, writable: false })
    .on('error', die)
    .on('end', die);
  const output = new Socket({ fd: PIPES.toParent, readable: false, writable: true }).on('error', die);
  return {
    send: (message) => new Promise((resolve) => output.write(encodeMessage(message), () => resolve())),
    listen: (listener) => void input.on('data', new MessageReader(listener).push),
    acceptDirect,
    limited({ timeMs, memoryBytes, freeBytes = 0 }, work) {
      shared[1] = Math.min(timeMs, INT32_MAX);
      shared[2] = Math.min(memoryBytes / 1024, INT32_MAX);
      shared[3] = Math.min(freeBytes / 65536, INT32_MAX);
      Atomics.add(shared, 0, 1);
      Atomics.notify(shared, 0);
      try {
        return work();
      } finally {
        Atomics.add(shared, 0, 1);
      }
    },
  };
}

/** The writer creates its directory only after it has started, so this asks the nearest folder that exists. */
function blockBytesIn(directory: string): number | null {
  try {
    return statfsSync(directory).frsize;
  } catch {
    return dirname(directory) === directory ? null : blockBytesIn(dirname(directory));
  }
}
