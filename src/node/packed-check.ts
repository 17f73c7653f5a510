/**
 * Looks through bytes from outside before the default codec unpacks them: msgpackr makes whatever bytes ask for, functions of
 * its own included. Let through is one whole value of the kinds that `ValuePacker` writes, in any of their forms.
 *
 * @throws RangeError when they are none.
 */
export function checkPacked(bytes: Uint8Array): void {
  const reader = new PackedReader(bytes);
  reader.value(0);
  if (reader.left !== 0) throw new RangeError(`${reader.left} bytes follow the value`);
}

class PackedReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  value(depth: number): void {
    if (depth > DEPTH_MAX) throw new RangeError(`it is more than ${DEPTH_MAX} levels deep`);
    const tag = this.#uint(1);
    if (tag < 0x80 || tag >= 0xe0) return;
    if (tag < 0x90) this.#values(2 * (tag & 0x0f), depth);
    else if (tag < 0xa0) this.#values(tag & 0x0f, depth);
    else if (tag < 0xc0) this.#skip(tag & 0x1f);
    else if (tag >= 0xde) this.#values(2 * this.#uint(tag === 0xde ? 2 : 4), depth);
    else if (tag >= 0xdc) this.#values(this.#uint(tag === 0xdc ? 2 : 4), depth);
    else if (tag >= 0xd9) this.#skip(this.#uint(1 << (tag - 0xd9)));
    else if (tag >= 0xd4) this.#extension(1 << (tag - 0xd4), depth);
    else if (tag >= 0xd0) this.#skip(1 << (tag - 0xd0));
    else if (tag >= 0xcc) this.#skip(1 << (tag - 0xcc));
    else if (tag >= 0xca) this.#skip(tag === 0xca ? 4 : 8);
    else if (tag >= 0xc7) this.#extension(this.#uint(1 << (tag - 0xc7)), depth);
    else if (tag >= 0xc4) this.#skip(this.#uint(1 << (tag - 0xc4)));
    else if (tag === 0xc1) throw new RangeError('it has a byte that stands for nothing');
  }

  #extension(length: number, depth: number): void {
    const type = this.#uint(1);
    this.#skip(length);
    if (OF_THE_NEXT_VALUE.includes(type)) this.value(depth + 1);
    else if (!OF_ITS_OWN_BYTES.includes(type)) throw new RangeError(`it has an extension of type ${type}`);
  }

  /** Each takes a byte at least, so this ends with the bytes, whatever count they claim. */
  #values(count: number, depth: number): void {
    if (count > this.left) throw new RangeError('it ends too early');
    for (let value = 0; value < count; value += 1) this.value(depth + 1);
  }

  #uint(length: number): number {
    this.#skip(length);
    let value = 0;
    for (let at = this.#at - length; at < this.#at; at += 1) value = value * 256 + (this.#bytes[at] ?? 0);
    return value;
  }

  #skip(length: number): void {
    if (length > this.left) throw new RangeError('it ends too early');
    this.#at += length;
  }
}

const DEPTH_MAX = 1000;
/** A set, a regular expression, an error. */
const OF_THE_NEXT_VALUE: readonly number[] = [0x73, 0x78, 0x65];
/** Nothing (undefined), a large integer, a typed array, a date. */
const OF_ITS_OWN_BYTES: readonly number[] = [0x00, 0x42, 0x74, 0xff];
