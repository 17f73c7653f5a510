import { crc32 } from '../platform/bytes/checksum.ts';
import { sizes } from '../platform/sizes.ts';
import { MalformedFrame } from './errors.ts';

/**
 * The size of a frame header. A frame consists of the body's length (uint32), a CRC-32 of that length and the
 * body (uint32), both big-endian, and then the body. A frame with an empty body is a keep-alive.
 */
export const frameHeadBytes = 8;

/** The default size limit for a frame body: 64 MiB. */
export const defaultFrameBytesMax = 64 * 1024 * 1024;

/** Returns a frame that contains a copy of `body`. */
export function encodeFrame(body: Uint8Array): Uint8Array {
  const frame = Buffer.allocUnsafe(frameHeadBytes + body.length);
  frame.set(body, frameHeadBytes);
  sealFrame(frame);
  return frame;
}

/**
 * Fills in the header (length and checksum) of a frame whose body is already in place after `frameHeadBytes`
 * reserved bytes.
 *
 * @param rest - Further pieces of the body, which the caller sends right after `frame`.
 */
export function sealFrame(frame: Uint8Array, rest: readonly Uint8Array[] = []): void {
  let length = frame.length - frameHeadBytes;
  for (const piece of rest) length += piece.length;
  writeUint32(frame, 0, length);
  let sum = checksum(length, frame.subarray(frameHeadBytes));
  for (const piece of rest) sum = crc32(piece, sum);
  writeUint32(frame, 4, sum);
}

/**
 * Splits a byte stream into frames, regardless of chunk boundaries. Call `push` with a chunk, then call
 * `next` until it returns null.
 *
 * A frame that lies within one chunk is not copied. A frame that spans chunks is
 * assembled in a buffer that grows as bytes arrive, so each byte is copied a bounded number of times and a
 * claimed length alone never causes an allocation. The reader holds at most one chunk and one buffer sized by
 * `capacityFor`.
 */
export class FrameReader {
  /** The size limit for a frame body. May be changed between frames. */
  bodyBytesMax: number;
  #chunk: Uint8Array = EMPTY;
  /** The start of a frame that was incomplete at the end of the previous chunk. */
  #partial: Uint8Array = EMPTY;
  #partialBytes = 0;

  constructor(bodyBytesMax: number) {
    this.bodyBytesMax = bodyBytesMax;
  }

  /**
   * Adds a chunk of received bytes. Before each call, `next` must have returned null, which means that it has
   * consumed the previous chunk. The caller must not modify the chunk afterwards.
   */
  push(chunk: Uint8Array): void {
    // Convert the chunk to a plain Uint8Array. Decoded entry payloads are views of it, and they must not be
    // Buffers, because `Buffer.slice` shares memory where callers of `slice` expect a copy.
    this.#chunk = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
  }

  /**
   * Returns the body of the next complete frame, or null if more bytes are needed.
   *
   * @throws MalformedFrame if the stream is invalid. The reader cannot be used after that.
   */
  next(): Uint8Array | null {
    if (this.#partialBytes > 0) return this.#completePartial();
    if (this.#chunk.length < frameHeadBytes) return this.#savePartial();
    const length = this.#frameLength(this.#chunk);
    if (this.#chunk.length < length) return this.#savePartial();
    const chunk = this.#chunk;
    this.#chunk = chunk.length === length ? EMPTY : chunk.subarray(length);
    return bodyOf(chunk, length);
  }

  #completePartial(): Uint8Array | null {
    if (!this.#fill(frameHeadBytes)) return null;
    const length = this.#frameLength(this.#partial);
    if (!this.#fill(length)) return null;
    const frame = this.#partial;
    // The frame body returned to the caller is a view of this buffer, so the buffer must not be reused.
    this.#partial = EMPTY;
    this.#partialBytes = 0;
    return bodyOf(frame, length);
  }

  /**
   * Moves bytes from the current chunk until the partial frame has `length` bytes. Returns false if the chunk
   * runs out first.
   */
  #fill(length: number): boolean {
    const wanted = length - this.#partialBytes;
    if (wanted <= 0) return true;
    const taken = this.#chunk.subarray(0, wanted);
    this.#chunk = this.#chunk.subarray(taken.length);
    const filled = this.#partialBytes + taken.length;
    if (filled > this.#partial.length) {
      const grown = new Uint8Array(capacityFor(filled, length));
      grown.set(this.#partial.subarray(0, this.#partialBytes));
      this.#partial = grown;
    }
    this.#partial.set(taken, this.#partialBytes);
    this.#partialBytes = filled;
    return taken.length === wanted;
  }

  #savePartial(): null {
    if (this.#chunk.length === 0) return null;
    // Reject an oversized frame as soon as its length is known, without waiting for its body.
    const length = this.#chunk.length >= frameHeadBytes ? this.#frameLength(this.#chunk) : frameHeadBytes;
    this.#partial = new Uint8Array(capacityFor(this.#chunk.length, length));
    this.#partial.set(this.#chunk);
    this.#partialBytes = this.#chunk.length;
    this.#chunk = EMPTY;
    return null;
  }

  #frameLength(bytes: Uint8Array): number {
    const length = readUint32(bytes, 0);
    if (length > this.bodyBytesMax) {
      // The first record of a TLS connection starts with these two bytes.
      const reason = `frame of ${length} bytes exceeds the limit of ${this.bodyBytesMax}`;
      throw length >>> 16 === 0x1603 ? new TlsRecord(reason) : new MalformedFrame(reason);
    }
    return frameHeadBytes + length;
  }
}

const EMPTY = new Uint8Array(0);

/**
 * Returns the buffer size for a partly received frame: twice the bytes received so far or, once 8 KiB have
 * arrived, sixteen times as many (up to 2 MiB) if that is more. The faster growth avoids reallocations: Node
 * delivers at most 64 KiB at a time, and every discarded buffer brings the next major GC closer.
 */
function capacityFor(arrivedBytes: number, frameBytes: number): number {
  const ample =
    arrivedBytes < sizes.frameFastGrowthBytes
      ? 0
      : Math.min(16 * arrivedBytes, sizes.frameFastGrowthBytesMax);
  return Math.min(frameBytes, Math.max(2 * arrivedBytes, ample));
}

/** Verifies the checksum of the frame in the first `length` bytes of `bytes`, and returns its body. */
function bodyOf(bytes: Uint8Array, length: number): Uint8Array {
  const body = bytes.subarray(frameHeadBytes, length);
  if (readUint32(bytes, 4) !== checksum(body.length, body))
    throw new MalformedFrame('the checksum does not match');
  return body;
}

/** Reads a big-endian uint32. */
export function readUint32(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let next = at; next < at + 4; next += 1) value = (value << 8) | (bytes[next] ?? 0);
  return value >>> 0;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function checksum(bodyLength: number, body: Uint8Array): number {
  writeUint32(lengthBytes, 0, bodyLength);
  return crc32(body, crc32(lengthBytes));
}

const lengthBytes = new Uint8Array(4);

export const SAME_CREDENTIALS = 'give both sides the same secret, or certificates of one authority';

/** A malformed frame that looks like the start of a TLS connection. */
export class TlsRecord extends MalformedFrame {
  constructor(reason: string) {
    super(`${reason}; the other side may use TLS, so ${SAME_CREDENTIALS}`);
  }
}
