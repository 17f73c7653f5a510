/**
 * A run-length encoding that replaces real compression in simulations. It produces the same bytes on every
 * version of Node, and like the real formats it rejects corrupt data and data of the wrong length.
 */

/**
 * The magic number that starts the encoded data, for each real compression format that this run-length
 * encoding simulates.
 */
export const magics = { gzip: 0x6b7a6970, zstd: 0x6b7a7374 } as const;

/** Encodes data as: magic number, original length, checksum of the packed bytes, packed bytes. */
export function frame(data: Uint8Array, magic: number): Uint8Array {
  const packed = pack(data);
  const framed = new Uint8Array(HEADER_BYTES + packed.length);
  const view = new DataView(framed.buffer);
  view.setUint32(0, magic);
  view.setUint32(4, data.length);
  view.setUint32(8, fnv1a(packed));
  framed.set(packed, HEADER_BYTES);
  return framed;
}

/**
 * Decodes the output of `frame`, and throws if it is corrupt. The checksum need not cover the stored magic
 * number and length, because they are compared with the `magic` and `length` arguments.
 */
export function unframe(framed: Uint8Array, magic: number, length: number): Uint8Array {
  const view = new DataView(framed.buffer, framed.byteOffset, framed.byteLength);
  if (framed.length < HEADER_BYTES || view.getUint32(0) !== magic) {
    throw workError('Z_DATA_ERROR', 'incorrect header check');
  }
  const packed = framed.subarray(HEADER_BYTES);
  if (fnv1a(packed) !== view.getUint32(8)) throw workError('Z_DATA_ERROR', 'incorrect data check');
  if (view.getUint32(4) !== length) {
    throw workError('Z_DATA_ERROR', `${view.getUint32(4)} bytes came out, not ${length}`);
  }
  return unpack(packed, length);
}

function workError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

function fnv1a(data: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < data.length; i++) hash = Math.imul(hash ^ (data[i] ?? 0), 0x01000193);
  return hash >>> 0;
}

/**
 * Run-length encodes data as a sequence of steps. Each step consists of a count, that many literal bytes, a
 * run length, and the byte to repeat.
 */
function pack(data: Uint8Array): Uint8Array {
  // Allocate for the largest possible output. Each step of the encoding (literal bytes followed by a run)
  // costs `STEP_COST` extra bytes, which its run normally saves again. Only the last step and steps with the
  // maximum of `STEP_MAX` literal bytes can lack such a run.
  const packed = new Uint8Array(data.length + STEP_COST * Math.ceil((data.length + 1) / STEP_MAX));
  let filled = 0;
  for (let at = 0; at < data.length;) {
    const from = at;
    while (at < data.length && at - from < STEP_MAX && runLength(data, at) < RUN_MIN) at += 1;
    const run = at < data.length ? runLength(data, at) : 0;
    packed[filled] = at - from;
    packed.set(data.subarray(from, at), filled + 1);
    filled += 1 + at - from;
    packed[filled] = run;
    packed[filled + 1] = data[at] ?? 0;
    filled += 2;
    at += run;
  }
  return packed.subarray(0, filled);
}

function unpack(packed: Uint8Array, length: number): Uint8Array {
  const data = new Uint8Array(length);
  let filled = 0;
  for (let at = 0; at < packed.length;) {
    const end = at + 1 + (packed[at] ?? 0);
    data.set(packed.subarray(at + 1, end), filled);
    filled += end - at - 1;
    const run = packed[end] ?? 0;
    data.fill(packed[end + 1] ?? 0, filled, filled + run);
    filled += run;
    at = end + 2;
  }
  return data;
}

/** Returns how many times the byte at `at` repeats consecutively, up to `STEP_MAX`. */
function runLength(data: Uint8Array, at: number): number {
  let end = at + 1;
  while (end < data.length && end - at < STEP_MAX && data[end] === data[at]) end += 1;
  return end - at;
}

const STEP_MAX = 255;
/**
 * The overhead, in bytes, of each step of the run-length encoding: the count of literal bytes, the run length
 * and the repeated byte.
 */
const STEP_COST = 3;
/**
 * The shortest run of equal bytes that is worth encoding. A shorter run saves no more than the overhead of
 * encoding it.
 */
const RUN_MIN = 4;
const HEADER_BYTES = 12;
