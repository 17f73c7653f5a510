/**
 * Carries the messages between a parent and its child process over a pipe. Node's own IPC channel creates a serializer
 * for each message, which doubles the time of a round trip, and MessagePack libraries do not return every string and
 * number unchanged. Both ends run the same build, and nothing here is stored.
 *
 * A message is its length in four bytes, and then one value. A value is a tag, and then its content.
 */
import { types } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { objectOf } from './index-keys.ts';

const CONSTANTS: readonly unknown[] = [null, undefined, false, true];
/** The tags of the constants are their positions. V8 serializes an `other` value. */
const TAG = { number: 4, bigint: 5, text: 6, buffer: 7, bytes: 8, array: 9, object: 10, map: 11, other: 12 };
const LENGTH_BYTES = 4;
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/** Returns the bytes from which a `MessageReader` builds a copy of the message. It must have no cycle. */
export function encodeMessage(message: unknown): Buffer {
  const writer = new ValueWriter();
  writer.value(message);
  return writer.finish();
}

class ValueWriter {
  #buffer = scratch;
  #length = LENGTH_BYTES;

  value(value: unknown): void {
    if (typeof value === 'string' && value.isWellFormed()) this.#text(value);
    else if (typeof value === 'object' && value !== null) this.#object(value);
    else if (typeof value === 'number') {
      const at = this.#begin(TAG.number, 8);
      this.#buffer.writeDoubleLE(value, at);
    } else if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) {
      const at = this.#begin(TAG.bigint, 8);
      this.#buffer.writeBigInt64LE(value, at);
    } else if (CONSTANTS.includes(value)) this.#begin(CONSTANTS.indexOf(value), 0);
    else this.#bytes(TAG.other, serialize(value));
  }

  finish(): Buffer {
    this.#buffer.writeUInt32LE(this.#length - LENGTH_BYTES);
    const bytes = this.#buffer.subarray(0, this.#length);
    return this.#buffer === scratch ? Buffer.from(bytes) : bytes;
  }

  #object(value: object): void {
    if (Array.isArray(value)) {
      this.#sized(TAG.array, value.length, 0);
      for (const item of value) this.value(item);
    } else if (Object.getPrototypeOf(value) === Object.prototype && !Object.hasOwn(value, '__proto__'))
      this.#pairs(TAG.object, Object.entries(value));
    else if (types.isUint8Array(value)) this.#bytes(Buffer.isBuffer(value) ? TAG.buffer : TAG.bytes, value);
    else if (value instanceof Map) this.#pairs(TAG.map, [...value]);
    else this.#bytes(TAG.other, serialize(value));
  }

  #pairs(tag: number, pairs: readonly (readonly [unknown, unknown])[]): void {
    this.#sized(tag, pairs.length, 0);
    for (const [key, value] of pairs) {
      this.value(key);
      this.value(value);
    }
  }

  #text(text: string): void {
    const length = Buffer.byteLength(text);
    const at = this.#sized(TAG.text, length, length);
    this.#buffer.write(text, at, length);
  }

  #bytes(tag: number, bytes: Uint8Array): void {
    const at = this.#sized(tag, bytes.length, bytes.length);
    this.#buffer.set(bytes, at);
  }

  #sized(tag: number, size: number, contentBytes: number): number {
    const at = this.#begin(tag, LENGTH_BYTES + contentBytes);
    return this.#buffer.writeUInt32LE(size, at);
  }

  /** Writes a tag, makes room for its content, and returns the offset of that room. */
  #begin(tag: number, contentBytes: number): number {
    const at = this.#length;
    this.#length += 1 + contentBytes;
    if (this.#length > this.#buffer.length) {
      // Twice the size of one large value would only bring the next garbage collection forward.
      const larger = Buffer.allocUnsafeSlow(this.#length + Math.max(at, scratch.length));
      this.#buffer.copy(larger, 0, 0, at);
      this.#buffer = larger;
    }
    this.#buffer[at] = tag;
    return at + 1;
  }
}

/** Splits the chunks of a pipe into messages. The chunks of a long message are joined once, when all have arrived. */
export class MessageReader {
  readonly #listener: (message: never) => void;
  #chunks: Buffer[] = [];
  #heldBytes = 0;
  #neededBytes = LENGTH_BYTES;

  constructor(listener: (message: never) => void) {
    this.#listener = listener;
  }

  readonly push = (chunk: Buffer): void => {
    this.#chunks.push(chunk);
    this.#heldBytes += chunk.length;
    while (this.#heldBytes >= this.#neededBytes) {
      const bytes = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
      const end = LENGTH_BYTES + bytes.readUInt32LE();
      this.#neededBytes = end;
      if (bytes.length < end) return;
      this.#chunks = bytes.length === end ? [] : [bytes.subarray(end)];
      this.#heldBytes -= end;
      this.#neededBytes = LENGTH_BYTES;
      this.#listener(new ValueReader(bytes).value() as never);
    }
  };
}

class ValueReader {
  readonly #buffer: Buffer;
  #at = LENGTH_BYTES;

  constructor(buffer: Buffer) {
    this.#buffer = buffer;
  }

  value(): unknown {
    const buffer = this.#buffer;
    const tag = buffer[this.#skip(1)] as number;
    if (tag < CONSTANTS.length) return CONSTANTS[tag];
    if (tag === TAG.number) return buffer.readDoubleLE(this.#skip(8));
    if (tag === TAG.bigint) return buffer.readBigInt64LE(this.#skip(8));
    const size = buffer.readUInt32LE(this.#skip(LENGTH_BYTES));
    if (tag === TAG.array) return this.#array(size);
    if (tag === TAG.object) return objectOf(this.#pairs(size));
    if (tag === TAG.map) return new Map(this.#pairs(size));
    const start = this.#skip(size);
    if (tag === TAG.text) return buffer.toString('utf8', start, start + size);
    const bytes = buffer.subarray(start, start + size);
    if (tag === TAG.other) return deserialize(bytes);
    return tag === TAG.buffer ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, size);
  }

  #array(length: number): unknown[] {
    const items: unknown[] = [];
    while (items.length < length) items.push(this.value());
    return items;
  }

  #pairs(size: number): [string, unknown][] {
    const pairs: [string, unknown][] = [];
    while (pairs.length < size) pairs.push([this.value() as string, this.value()]);
    return pairs;
  }

  /** Moves past this many bytes, and returns their offset. */
  #skip(bytes: number): number {
    this.#at += bytes;
    return this.#at - bytes;
  }
}
