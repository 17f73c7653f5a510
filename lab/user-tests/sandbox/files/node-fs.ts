// Passes the calls of `node:fs` below one folder to the simulated disk of the caller's machine.
import fs from 'node:fs';
import { posix } from 'node:path';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { refuse } from '../application/refusal.ts';
import type { Patches } from '../patches.ts';
import { FileHandle, withBuffer } from './file-handle.ts';
import { type FileSystem, fileSystems, OPERATIONS, type Operation } from './file-system.ts';
import { DIRECTORY, FIRST_DESCRIPTOR } from './files.ts';

type Run = (system: FileSystem, given: unknown[], thread: SimulatedThread) => unknown;

/** The real functions would look at the real disk, and report that the file is missing. */
const LACKING =
  'cp link symlink readlink opendir mkdtemp mkdtempDisposable statfs watch watchFile openAsBlob readv chown lchown fchown utimes lutimes futimes glob';
const TAKES_TWO_PATHS = /^(rename|copyFile|cp|link|symlink)(Sync)?$/;

/** Install it above the refusals, which then apply to all other paths. */
export function simulateFiles(patches: Patches<SimulatedThread>): void {
  const route = (object: object, name: string, run: Run): void => {
    const count = TAKES_TWO_PATHS.test(name) ? 2 : 1;
    patches.substitute(object, name, (thread, { given, real }) => {
      const system = fileSystems.get(thread);
      const targets = system === undefined ? [] : given.slice(0, count).map(targetOf);
      if (system === undefined || targets.every((target) => target === null)) return real();
      if (targets.includes(null))
        throw refuse(
          thread,
          `fs.${name}() between the simulated disk and the real one`,
          'Read the file, and write it',
        );
      return run(system, [...targets, ...given.slice(count)], thread);
    });
  };
  for (const operation of Object.keys(OPERATIONS) as Operation[]) {
    route(fs, `${operation}Sync`, (system, given) => system.now(operation, given));
    route(fs, operation, (system, given) => runWithCallback(system, operation, given));
    route(fs.promises, operation, async (system, given) => {
      const result = await system.later(operation, given);
      return operation === 'open' ? new FileHandle(system, result as number) : result;
    });
  }
  route(fs.realpathSync, 'native', (system, given) => system.now('realpath', given));
  route(fs.realpath, 'native', (system, given) => runWithCallback(system, 'realpath', given));
  // A stream uses the functions above.
  route(fs, 'createWriteStream', (_system, given) => Reflect.construct(fs.WriteStream, given));
  for (const name of LACKING.split(' ')) {
    const lack: Run = (_system, _given, thread) => {
      throw refuse(
        thread,
        `fs.${name}()`,
        'The simulated disk has only plain files and folders, without owners or dates',
      );
    };
    route(fs, name, lack);
    route(fs, `${name}Sync`, lack);
    route(fs.promises, name, lack);
  }
}

function runWithCallback(system: FileSystem, operation: Operation, all: unknown[]): void {
  const hasCallback = typeof all.at(-1) === 'function';
  const [target, ...rest] = hasCallback ? all.slice(0, -1) : all;
  const given = operation === 'read' ? withBuffer(rest) : rest;
  // An error of the callback must be an uncaught exception, and not a rejection.
  const finish = (...values: unknown[]): void =>
    void (hasCallback && process.nextTick(all.at(-1) as () => void, ...values));
  system.later(operation, [target, ...given]).then((result) => {
    if (operation === 'exists') finish(result);
    else finish(null, result, ...(/^(read|writev?)$/.test(operation) ? [given[0]] : []));
  }, finish);
}

/** Returns the normalized path or the descriptor, or null if it is not of the simulated disk. */
function targetOf(given: unknown): string | number | null {
  if (given instanceof FileHandle) return given.fd;
  if (typeof given === 'number') return given > FIRST_DESCRIPTOR ? given : null;
  const text =
    given instanceof URL
      ? decodeURIComponent(given.pathname)
      : Buffer.isBuffer(given)
        ? String(given)
        : given;
  if (typeof text !== 'string' || !text.includes(DIRECTORY.slice(1))) return null;
  // On Windows, `join` changes the separators, and `resolve` adds a drive.
  const path = process.platform === 'win32' ? text.replaceAll('\\', '/').replace(/^\/?[a-z]:/i, '') : text;
  const normalized = posix.normalize(`${path}/`);
  return normalized.startsWith(`${DIRECTORY}/`) ? normalized.slice(0, -1) : null;
}
