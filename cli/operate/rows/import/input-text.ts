import { isUtf8 } from 'node:buffer';
import { accessSync, constants, createReadStream, openSync, type Stats, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal, type Readable } from 'node:stream';
import { utf8Decoder } from '../../../../src/platform/bytes/utf8-text.ts';
import { type CliEnvironment, FileRefused } from '../../../environment.ts';
import { describeReadError } from '../../../node-environment.ts';
import { InvalidInput } from '../../cluster/failures.ts';
import { STANDARD_INPUT } from '../../cluster/piped-input.ts';

/** The input has bytes that are not text. All lines before them have been yielded. */
export class InvalidEncoding extends Error {}

const NOT_TEXT =
  'found invalid UTF-8 or a zero byte. Save the file as UTF-8, but first unpack it if it is compressed, or convert a spreadsheet to JSON';

/** Streams the text of a file, or of standard input if the path is `-`. */
export class InputText {
  readonly name: string;
  /** The size of a regular file, and otherwise null. */
  readonly size: number | null = null;
  bytesRead = 0;
  readonly #open: () => Readable;

  /** @throws FileRefused or InvalidInput if there is nothing to read. */
  constructor(path: string, env: CliEnvironment) {
    this.name = path === '-' ? STANDARD_INPUT : path;
    if (path === '-') {
      const stdin = env.openInput?.();
      if (stdin?.echo !== null)
        throw new InvalidInput('expected rows on standard input, but it is a terminal');
      this.#open = () => stdin.input;
    } else {
      const stats = statsOf(path);
      this.size = stats.isFile() ? stats.size : null;
      this.#open = () => (stats.isFIFO() ? openPipe(path) : createReadStream(path));
    }
  }

  /** @throws InvalidEncoding or FileRefused */
  async *read(signal: AbortSignal): AsyncGenerator<string> {
    const decode = utf8Decoder();
    for await (const chunk of this.#chunks(signal)) {
      const lines: string[] = [];
      for (const bytes of partsOf(chunk)) {
        const line = decode(bytes, false);
        if (line === null) {
          yield lines.join('');
          throw new InvalidEncoding(NOT_TEXT);
        }
        lines.push(line);
      }
      yield lines.join('');
    }
    if (decode(new Uint8Array(), true) === null)
      throw new InvalidEncoding(
        'the file ends within a character, so it is incomplete, or not saved as UTF-8',
      );
  }

  async *#chunks(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of addAbortSignal(signal, this.#open())) {
        this.bytesRead += chunk.length;
        yield chunk;
      }
    } catch (cause) {
      throw new FileRefused(`${this.name}: ${describeReadError(cause)}`, { cause });
    }
  }
}

/**
 * A file stream waits for a silent pipe in a thread, and the process then cannot exit, even after Ctrl-C. A socket needs no thread,
 * but relies on how Linux polls a named pipe before its writer has come, and after it has gone.
 */
function openPipe(path: string): Readable {
  if (process.platform !== 'linux') return createReadStream(path);
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, readable: true, writable: false });
}

function statsOf(path: string): Stats {
  try {
    accessSync(path, constants.R_OK);
    const stats = statSync(path);
    if (stats.isDirectory()) throw Object.assign(new Error(), { code: 'EISDIR' });
    return stats;
  } catch (cause) {
    throw new FileRefused(`${path}: ${describeReadError(cause)}`, { cause });
  }
}

/**
 * Divides bytes for a decoder, which does not say where it has failed. It therefore gets one line at a time, unless the lines
 * are known to be text. The first and the last line can share a character with another chunk.
 */
function partsOf(bytes: Uint8Array): Iterable<Uint8Array> {
  const [from, to] = [bytes.indexOf(0x0a) + 1, bytes.lastIndexOf(0x0a) + 1];
  const whole = bytes.subarray(from, to);
  if (!isUtf8(whole) || whole.includes(0)) return linesOf(bytes);
  return [...linesOf(bytes.subarray(0, from)), whole, ...linesOf(bytes.subarray(to))];
}

/** Divides bytes after each run of line breaks. */
function* linesOf(bytes: Uint8Array): Generator<Uint8Array> {
  const isBreak = (at: number): boolean => bytes[at] === 0x0a || bytes[at] === 0x0d;
  let from = 0;
  for (let at = 1; at < bytes.length; at += 1) {
    if (!isBreak(at - 1) || isBreak(at)) continue;
    yield bytes.subarray(from, at);
    from = at;
  }
  yield bytes.subarray(from);
}
