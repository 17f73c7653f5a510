import { accessSync, constants, createReadStream, openSync, type Stats, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal, type Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import { type CliEnvironment, FileRefused } from '../../../environment.ts';
import { describeReadError, encodingOf } from '../../../node-environment.ts';
import { InvalidInput } from '../../cluster/failures.ts';
import { STANDARD_INPUT } from '../../cluster/piped-input.ts';

/** The input has bytes that are not text. All text before them has been yielded. */
export class InvalidEncoding extends Error {}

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
    let decoder: Decoder | undefined;
    let head: Uint8Array = new Uint8Array();
    for await (const chunk of this.#chunks(signal)) {
      if (decoder !== undefined) yield* decoder.decode(chunk);
      else {
        head = Buffer.concat([head, chunk]);
        if (head.length < 2) continue;
        decoder = new Decoder(encodingOf(head));
        yield* decoder.decode(head);
      }
    }
    if (decoder === undefined) {
      decoder = new Decoder('UTF-8');
      yield* decoder.decode(head);
    }
    decoder.end();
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

/** A `TextDecoder` does not say where it has failed. So one tries each chunk first, and another then takes a bad one byte by byte. */
class Decoder {
  readonly #encoding: string;
  readonly #trial: TextDecoder;
  readonly #decoder: TextDecoder;

  constructor(encoding: string) {
    this.#encoding = encoding;
    this.#trial = new TextDecoder(encoding, { fatal: true });
    this.#decoder = new TextDecoder(encoding, { fatal: true });
  }

  *decode(chunk: Uint8Array): Generator<string> {
    if (textOf(this.#trial, chunk) !== null) {
      yield textOf(this.#decoder, chunk) as string;
      return;
    }
    let valid = '';
    for (const byte of chunk) {
      const text = textOf(this.#decoder, Uint8Array.of(byte));
      if (text === null) break;
      valid += text;
    }
    yield valid;
    throw new InvalidEncoding(
      `found invalid ${this.#encoding}. Save the file as UTF-8, and unpack it first if it is compressed`,
    );
  }

  end(): void {
    if (textOf(this.#decoder, undefined) === null)
      throw new InvalidEncoding('the file ends within a character, so it is incomplete');
  }
}

/** Returns null for invalid bytes. Without a chunk, it ends the stream. */
function textOf(decoder: TextDecoder, chunk: Uint8Array | undefined): string | null {
  try {
    return decoder.decode(chunk, { stream: chunk !== undefined });
  } catch {
    return null;
  }
}
