import { crc32 } from '../doors/checksum.ts';
import { MalformedFrame } from './errors.ts';

/**
 * A frame is what a byte stream carries: the body's length (uint32), a CRC-32 over that length and the
 * body (uint32), both big-endian, and the body. An empty body is a sign of life.
 */
export const frameHeadBytes = 8;

/** Bytes of the largest body, unless told otherwise: 64 MiB. */
export const defaultFrameBytesMax = 64 * 1024 * 1024;

/** A frame around a copy of `body`. */
export function encodeFrame(body: Uint8Array): Uint8Array {
  const frame = Buffer.allocUnsafe(frameHeadBytes + body.length);
  frame.set(body, frameHeadBytes);
  sealFrame(frame);
  return frame;
}

/**
 * Fills in the head of a frame whose body already stands behind `frameHeadBytes` unset bytes.
 *
 * @param rest - what of the body stands elsewhere, and leaves behind the frame.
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
 * Cuts a byte stream into frames, however it was chunked: `push` a chunk, then call `next` until null.
 * A frame that lies within one chunk is not copied, unless that is small; one that spans chunks is gathered in a buffer that
 * grows as bytes arrive (each byte is copied a bounded number of times, and a claimed length alone
 * never allocates), so it holds at most one chunk and what `roomFor` gives one frame.
 */
export class FrameReader {
  /** Longest body accepted. May change between two frames. */
  bodyBytesMax: number;
  #chunk: Uint8Array = nothing;
  /** The beginning of a frame that the chunk before did not end. */
  #partial: Uint8Array = nothing;
  #partialBytes = 0;
  /** Where the next small chunks go. */
  #room: Uint8Array = nothing;

  constructor(bodyBytesMax: number) {
    this.bodyBytesMax = bodyBytesMax;
  }

  /** Adds bytes. Those of the chunk before must have been taken by `next`. They must not change. */
  push(chunk: Uint8Array): void {
    // Not a Buffer: its `slice` is a view, and payloads, which are views of bodies, are to be plain.
    this.#chunk =
      chunk.length > SMALL_BYTES_MAX
        ? new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
        : this.#together(chunk);
  }

  /** A log may hold for long on to what came by itself: each in a buffer of its own takes twice as much. */
  #together(chunk: Uint8Array): Uint8Array {
    if (this.#room.length < chunk.length) this.#room = new Uint8Array(ROOM_BYTES);
    const copy = this.#room.subarray(0, chunk.length);
    copy.set(chunk);
    this.#room = this.#room.subarray(chunk.length);
    return copy;
  }

  /**
   * The body of the next whole frame, or null when more bytes are needed.
   *
   * @throws MalformedFrame when the stream is not one of frames; it cannot be read on.
   */
  next(): Uint8Array | null {
    if (this.#partialBytes > 0) return this.#completePartial();
    if (this.#chunk.length < frameHeadBytes) return this.#keep();
    const length = this.#frameLength(this.#chunk);
    if (this.#chunk.length < length) return this.#keep();
    const chunk = this.#chunk;
    this.#chunk = chunk.length === length ? nothing : chunk.subarray(length);
    return bodyOf(chunk, length);
  }

  #completePartial(): Uint8Array | null {
    if (!this.#fill(frameHeadBytes)) return null;
    const length = this.#frameLength(this.#partial);
    if (!this.#fill(length)) return null;
    const frame = this.#partial;
    // The body's owner keeps views of this buffer; it is not ours to fill again.
    this.#partial = nothing;
    this.#partialBytes = 0;
    return bodyOf(frame, length);
  }

  /** Moves bytes from the chunk until the partial frame has `length`; false when the chunk is too short. */
  #fill(length: number): boolean {
    const wanted = length - this.#partialBytes;
    if (wanted <= 0) return true;
    const taken = this.#chunk.subarray(0, wanted);
    this.#chunk = this.#chunk.subarray(taken.length);
    const filled = this.#partialBytes + taken.length;
    if (filled > this.#partial.length) {
      const grown = new Uint8Array(roomFor(filled, length));
      grown.set(this.#partial.subarray(0, this.#partialBytes));
      this.#partial = grown;
    }
    this.#partial.set(taken, this.#partialBytes);
    this.#partialBytes = filled;
    return taken.length === wanted;
  }

  #keep(): null {
    if (this.#chunk.length === 0) return null;
    // Refuse a length beyond the limit as soon as it is known, not once that many bytes have come.
    const length = this.#chunk.length >= frameHeadBytes ? this.#frameLength(this.#chunk) : frameHeadBytes;
    this.#partial = new Uint8Array(roomFor(this.#chunk.length, length));
    this.#partial.set(this.#chunk);
    this.#partialBytes = this.#chunk.length;
    this.#chunk = nothing;
    return null;
  }

  #frameLength(bytes: Uint8Array): number {
    const length = readUint32(bytes, 0);
    if (length > this.bodyBytesMax) {
      throw new MalformedFrame(`a frame of ${length} bytes; at most ${this.bodyBytesMax} are accepted`);
    }
    return frameHeadBytes + length;
  }
}

const nothing = new Uint8Array(0);
const SMALL_BYTES_MAX = 512;
const ROOM_BYTES = 4096;

/**
 * For a frame of which so much has arrived: twice that, and from 8 KiB on eight times, up to 128 KiB. Encrypted links bring 16 KiB
 * at a time, and each buffer that is outgrown brings the next thorough garbage collection nearer.
 */
function roomFor(arrivedBytes: number, frameBytes: number): number {
  const ample = arrivedBytes < 8 * 1024 ? 0 : Math.min(8 * arrivedBytes, 128 * 1024);
  return Math.min(frameBytes, Math.max(2 * arrivedBytes, ample));
}

/** Of the frame that is the first `length` of these bytes. */
function bodyOf(bytes: Uint8Array, length: number): Uint8Array {
  const body = bytes.subarray(frameHeadBytes, length);
  if (readUint32(bytes, 4) !== checksum(body.length, body))
    throw new MalformedFrame('the checksum does not match');
  return body;
}

/** Big-endian. */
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
