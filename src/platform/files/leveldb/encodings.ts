// The encodings that LevelDB's files share. Everything here throws a RangeError for input that ends too early.

export class Cursor {
  readonly #bytes: Buffer;
  at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get hasMore(): boolean {
    return this.at < this.#bytes.length;
  }

  /** Reads a little-endian integer of `width` bytes. */
  fixed(width: number): number {
    this.at += width;
    return this.#bytes.readUIntLE(this.at - width, width);
  }

  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.fixed(1);
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }

  /** Reads `length` bytes. By default the length precedes them. */
  take(length: number = this.varint()): Buffer {
    this.at += length;
    if (!(this.at <= this.#bytes.length)) throw new RangeError('a length exceeds the data');
    return this.#bytes.subarray(this.at - length, this.at);
  }
}

const CASTAGNOLI = 0x82f63b78;
const MASK_DELTA = 0xa282ead8;
/** Entry `256 * n + byte` is the remainder of that byte followed by `n` zeros, so that one step can take four bytes. */
const REMAINDERS = Int32Array.from({ length: 1024 }, (_, at) => {
  let rest = at & 255;
  for (let bits = 8 + 8 * (at >> 8); bits > 0; bits -= 1) rest = (rest >>> 1) ^ (rest & 1 ? CASTAGNOLI : 0);
  return rest;
});
const remainder = (zeros: number, byte: number): number => REMAINDERS[256 * zeros + (byte & 255)] as number;

/** Returns the CRC-32C of `bytes`, rotated and offset as LevelDB stores it. */
export function maskedCrc(bytes: Buffer): number {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let crc = -1;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    crc ^= view.getInt32(at, true);
    crc = remainder(3, crc) ^ remainder(2, crc >>> 8) ^ remainder(1, crc >>> 16) ^ remainder(0, crc >>> 24);
  }
  for (; at < length; at += 1) crc = remainder(0, crc ^ view.getUint8(at)) ^ (crc >>> 8);
  return (((~crc >>> 15) | (~crc << 17)) + MASK_DELTA) >>> 0;
}

/** Decompresses a Snappy block whose checksum has been verified. It consists of literals and copies of earlier output. */
export function decompress(compressed: Buffer): Buffer {
  const input = new Cursor(compressed);
  const output = Buffer.alloc(input.varint());
  for (let at = 0; input.hasMore;) {
    const tag = input.fixed(1);
    const [kind, argument] = [tag & 3, tag >> 2];
    if (kind === 0) {
      at += input.take(1 + (argument < 60 ? argument : input.fixed(argument - 59))).copy(output, at);
      continue;
    }
    const [length, distance] =
      kind === 1
        ? [4 + (argument & 7), 256 * (argument >> 3) + input.fixed(1)]
        : [1 + argument, input.fixed(2 * kind - 2)];
    for (const end = at + length; at < end; at += 1) output[at] = output.readUInt8(at - distance);
  }
  return output;
}
