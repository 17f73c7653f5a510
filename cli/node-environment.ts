import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, parse } from 'node:path';
import { WriteStream } from 'node:tty';
import { NotUtf8, utf8Text } from '../src/platform/bytes/utf8-text.ts';
import { formatCount } from '../src/tooling/quantities.ts';
import { type CliEnvironment, FileRefused, messageOf, type PreparedFile } from './environment.ts';
import { holdsPem } from './secrets.ts';

/** The signals sent by Ctrl-C, by a process manager, and by closing the terminal. */
const TERMINATION_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Returns the `CliEnvironment` that commands use outside tests: this process, its terminal and the real file
 * system.
 */
export function nodeEnvironment(): CliEnvironment {
  const { stdout, stderr, env } = process;
  return {
    print: (text) => stdout.write(text),
    async drained(signal) {
      if (stdout.writableNeedDrain) await once(stdout, 'drain', { signal });
    },
    printError: (text) => stderr.write(text),
    terminalColumns: stderr.isTTY && env.TERM !== 'dumb' ? stderr.columns || 80 : null,
    isOutputTerminal: stdout.isTTY === true && env.TERM !== 'dumb',
    openInput: () => ({ input: process.stdin, echo: process.stdin.isTTY ? stderr : null }),
    colour: supportsColour(stdout.isTTY === true, env),
    cores: availableParallelism(),
    variables: env,
    now: () => performance.now(),
    readText,
    prepareFile,
    writeNewFile,
    onInterrupt(callback) {
      const stopListening = (): void => {
        for (const signal of TERMINATION_SIGNALS) process.off(signal, onSignal);
      };
      const onSignal = (): void => {
        stopListening();
        callback();
      };
      for (const signal of TERMINATION_SIGNALS) process.on(signal, onSignal);
      return stopListening;
    },
  };
}

/** Node.js knows the terminals, but would let `FORCE_COLOR` override `NO_COLOR`. */
export function supportsColour(isTerminal: boolean, env: NodeJS.ProcessEnv): boolean {
  return !env.NO_COLOR && (isTerminal || Boolean(env.FORCE_COLOR)) && WriteStream.prototype.hasColors(env);
}

const BYTES_MAX = { yaml: 16 * 2 ** 20, json: 256 * 2 ** 20, text: 2 ** 20 } as const;

/** See `CliEnvironment.readText`. */
export function readText(
  path: string,
  format: keyof typeof BYTES_MAX = 'yaml',
  bytesMax: number = BYTES_MAX[format],
): string {
  return decodeText(readBytes(path, bytesMax), path);
}

/** @param source - Names the bytes in an error. @throws FileRefused if they are not UTF-8 text. */
export function decodeText(bytes: Uint8Array, source: string): string {
  try {
    return utf8Text(bytes);
  } catch (error) {
    throw error instanceof NotUtf8 ? new FileRefused(`${source} ${error.message}`, { cause: error }) : error;
  }
}

/** @throws FileRefused if the file cannot be read, or is too large. */
export function readBytes(path: string, bytesMax: number): Uint8Array {
  try {
    return readAtMost(path, bytesMax);
  } catch (error) {
    if (error instanceof FileRefused) throw error;
    if (holdsPem(path))
      throw new FileRefused('found the text of a key or certificate, expected the path of a file');
    throw new FileRefused(`${path}: ${describeReadError(error)}`, { cause: error });
  }
}

function readAtMost(path: string, bytesMax: number): Uint8Array {
  const handle = openSync(path, 'r');
  try {
    const chunks: Uint8Array[] = [];
    const { size } = fstatSync(handle);
    // A pipe or a device has no size, so the bytes are also counted as they arrive.
    for (let total = 0; Math.max(size, total) <= bytesMax;) {
      const chunk = Buffer.allocUnsafe(64 * 1024);
      const length = readSync(handle, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      total += length;
    }
    const found = size > bytesMax ? `has ${formatCount(size)} bytes` : 'is too large';
    throw new FileRefused(`${path}: the file ${found}, but the size limit is ${formatCount(bytesMax)} bytes`);
  } finally {
    closeSync(handle);
  }
}

export function describeReadError(error: unknown): string {
  switch (codeOf(error)) {
    case 'ENOENT':
    case 'ENOTDIR':
      return 'no such file';
    case 'EISDIR':
      return 'found a directory, expected a file';
    case 'EACCES':
      return 'no permission to read the file';
    default:
      return `cannot be read (${messageOf(error)})`;
  }
}

function prepareFile(path: string): PreparedFile {
  const temporaryPath = `${path}.${process.pid}.partial`;
  let handle: number;
  try {
    const existing = statSync(path, { throwIfNoEntry: false });
    if (existing?.isDirectory())
      throw new FileRefused(`${path}: found a directory, expected a file to write`);
    // Regular files are written to a temporary file and then renamed. A pipe or a device cannot be replaced
    // that way, so write to it directly.
    if (existing && !existing.isFile()) return inPlace(path);
    handle = openSync(temporaryPath, 'wx');
  } catch (error) {
    if (error instanceof FileRefused) throw error;
    throw new FileRefused(`${path}: ${describeWriteError(path, error)}`, { cause: error });
  }
  let settled = false;
  const abandon = (): void => {
    if (settled) return;
    settle();
    closeSync(handle);
    rmSync(temporaryPath, { force: true });
  };
  const settle = (): void => {
    settled = true;
    process.off('exit', abandon);
  };
  // Remove the temporary output file on exit too, because the process may exit (for example on a broken pipe)
  // before that file is renamed to its final name.
  process.on('exit', abandon);
  return {
    commit(text) {
      settle();
      try {
        writeFileSync(handle, text);
        fsyncSync(handle);
        closeSync(handle);
        renameSync(temporaryPath, path);
      } catch (error) {
        rmSync(temporaryPath, { force: true });
        throw writeError(path, error);
      }
    },
    abandon,
  };
}

function writeNewFile(folder: string, name: string, text: string): string {
  const { name: stem, ext } = parse(name);
  for (let number = 1; ; number += 1) {
    const path = join(folder, number === 1 ? name : `${stem}-${number}${ext}`);
    try {
      mkdirSync(folder, { recursive: true });
      writeFileSync(path, text, { flag: 'wx' });
      return path;
    } catch (error) {
      if (codeOf(error) === 'EEXIST' && existsSync(path)) continue;
      throw writeError(path, error);
    }
  }
}

function inPlace(path: string): PreparedFile {
  return {
    commit(text) {
      try {
        writeFileSync(path, text);
      } catch (error) {
        throw writeError(path, error);
      }
    },
    abandon() {},
  };
}

function writeError(path: string, error: unknown): FileRefused {
  return new FileRefused(`${path}: cannot be written (${messageOf(error)})`, { cause: error });
}

/** Returns why a file cannot be created, and what to do about it. */
export function describeWriteError(path: string, error: unknown): string {
  switch (codeOf(error)) {
    case 'ENOENT':
      // Windows also reports ENOENT if the parent is a file.
      return existsSync(dirname(path))
        ? `${dirname(path)} is not a directory`
        : `the directory ${dirname(path)} does not exist; create it first`;
    case 'ENOTDIR':
      return `${dirname(path)} is not a directory`;
    case 'EACCES':
    case 'EPERM':
      return `no permission to write in ${dirname(path)}`;
    case 'EROFS':
      return `${dirname(path)} is on a read-only file system`;
    default:
      return `cannot be written (${messageOf(error)})`;
  }
}

function codeOf(error: unknown): string | null {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : null;
}
