// The default codec's MessagePack extensions, in the layout that msgpackr 2.1.3 gave them. Logs and snapshots hold these
// bytes, and replicas of different releases must build the same value from them, even from bytes that no encoder writes.

import { Buffer } from 'node:buffer';
import type { ByteWriter, SizeTags } from '../../transport/wire/byte-writer.ts';

/** `set`, `regExp` and `error` are *prefixes*: an array with their parts follows them. The others contain their data. */
export const Extension = {
  undefined: 0x00,
  bigint: 0x42,
  error: 0x65,
  set: 0x73,
  binary: 0x74,
  regExp: 0x78,
  date: 0xff,
} as const;

export const PREFIX_EXTENSIONS: readonly number[] = [Extension.set, Extension.regExp, Extension.error];
export const SELF_CONTAINED_EXTENSIONS: readonly number[] = [
  Extension.undefined,
  Extension.bigint,
  Extension.binary,
  Extension.date,
];

export const EXTENSION_TAGS: SizeTags = { in8: 0xc7, in16: 0xc8, in32: 0xc9 };
const BUFFER_TAGS: SizeTags = { in8: 0xc4, in16: 0xc5, in32: 0xc6 };
/** The payload lengths that have a MessagePack fixext tag, in tag order from 0xd4. */
const FIXED_LENGTHS = [1, 2, 4, 8, 16];

const VIEW_TYPES: ReadonlyMap<number, new (buffer: ArrayBuffer) => ArrayBufferView> = new Map(
  [
    Int8Array,
    Uint8Array,
    Uint8ClampedArray,
    Int16Array,
    Uint16Array,
    Int32Array,
    Uint32Array,
    Float32Array,
    Float64Array,
    BigInt64Array,
    BigUint64Array,
  ].entries(),
);
const ARRAY_BUFFER = 16;
const DATA_VIEW = 17;

/** Maps the name of a binary type to the code with which its extension begins. */
export const BINARY_TYPES: ReadonlyMap<string, number> = new Map([
  ...VIEW_TYPES.entries().map(([code, { name }]) => [name, code] as const),
  ['ArrayBuffer', ARRAY_BUFFER],
  ['DataView', DATA_VIEW],
]);

/** Writes `undefined` or a prefix, which have no data. */
export function writeMarker(writer: ByteWriter, type: number): void {
  writer.tagged16(0xd4, type << 8);
}

export function writeBuffer(writer: ByteWriter, bytes: Uint8Array): void {
  writer.sized(BUFFER_TAGS, bytes.length);
  writer.bytes(bytes);
}

export function writeBinary(writer: ByteWriter, bytes: Uint8Array, code: number): void {
  writer.sized(EXTENSION_TAGS, 1 + bytes.length);
  writer.tagged8(Extension.binary, code);
  writer.bytes(bytes);
}

export function bytesOf(value: ArrayBufferView | ArrayBuffer): Uint8Array {
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value);
}

/** Every integer in an SQL result is a bigint, so those of one word are encoded without an allocation. */
const wordBytes = Buffer.alloc(8);

/** @param unitBytes - A bigint beyond 64 bits takes the least multiple of this length that holds its two's complement. */
export function writeBigint(writer: ByteWriter, value: bigint, unitBytes = 8): void {
  const isSigned = BigInt.asIntN(64, value) === value;
  if (isSigned || BigInt.asUintN(64, value) === value) {
    writer.uint8(isSigned ? 0xd3 : 0xcf);
    wordBytes.writeBigUInt64BE(BigInt.asUintN(64, value));
    writer.bytes(wordBytes);
    return;
  }
  let length = unitBytes * Math.ceil((value < 0 ? -value : value).toString(16).length / (2 * unitBytes));
  if (BigInt.asIntN(8 * length, value) !== value) length += unitBytes;
  const digits = BigInt.asUintN(8 * length, value).toString(16);
  writeExtension(writer, Extension.bigint, Buffer.from(digits.padStart(2 * length, '0'), 'hex'));
}

/** Writes a MessagePack timestamp: seconds since 1970 plus nanoseconds, in 4, 8 or 12 bytes. */
export function writeDate(writer: ByteWriter, date: Date): void {
  const seconds = Math.floor(date.getTime() / 1000);
  const nanoseconds = (date.getTime() - 1000 * seconds) * 1_000_000;
  let bytes: Buffer;
  if (Number.isNaN(seconds)) bytes = Buffer.of(0xff);
  else if (seconds < 0 || seconds > 0xffffffff) {
    bytes = Buffer.alloc(12);
    bytes.writeUInt32BE(nanoseconds);
    bytes.writeBigInt64BE(BigInt(seconds), 4);
  } else if (nanoseconds === 0) {
    bytes = Buffer.alloc(4);
    bytes.writeUInt32BE(seconds);
  } else {
    bytes = Buffer.alloc(8);
    bytes.writeUInt32BE(4 * nanoseconds);
    bytes.writeUInt32BE(seconds, 4);
  }
  writeExtension(writer, Extension.date, bytes);
}

function writeExtension(writer: ByteWriter, type: number, bytes: Uint8Array): void {
  const fixed = FIXED_LENGTHS.indexOf(bytes.length);
  if (fixed >= 0) writer.uint8(0xd4 + fixed);
  else writer.sized(EXTENSION_TAGS, bytes.length);
  writer.uint8(type);
  writer.bytes(bytes);
}

/** Builds the value of a self-contained extension from its data, which lies in `bytes` from `start` up to `end`. */
export function readExtension(type: number, bytes: Buffer, start: number, end: number): unknown {
  if (type === Extension.date) return new Date(timestampMs(bytes, start, end - start));
  if (type === Extension.undefined) return undefined;
  if (start === end) throw new RangeError(`the encoded value contains an empty extension of type ${type}`);
  if (type === Extension.bigint)
    return BigInt.asIntN(8 * (end - start), BigInt(`0x${bytes.toString('hex', start, end)}`));
  // The bytes are copied. Otherwise a caller that modified the value would corrupt the log or a session's results.
  return binaryOf(bytes[start] as number, new Uint8Array(bytes.subarray(start + 1, end)).buffer);
}

function timestampMs(bytes: Buffer, at: number, length: number): number {
  if (length === 4) return 1000 * bytes.readUInt32BE(at);
  if (length === 8) {
    const head = bytes.readUInt32BE(at);
    return (head >>> 2) / 1_000_000 + 1000 * ((head & 3) * 2 ** 32 + bytes.readUInt32BE(at + 4));
  }
  if (length !== 12) return Number.NaN;
  // The sign and the low 48 bits of the seconds cover every date.
  const seconds = bytes.readUIntBE(at + 6, 6) - (bytes.readInt8(at + 4) < 0 ? 2 ** 48 : 0);
  return bytes.readInt32BE(at) / 1_000_000 + 1000 * seconds;
}

function binaryOf(code: number, buffer: ArrayBuffer): ArrayBufferView | ArrayBuffer {
  if (code === ARRAY_BUFFER) return buffer;
  const View = code === DATA_VIEW ? DataView : VIEW_TYPES.get(code);
  if (View === undefined) throw new RangeError(`the encoded value contains an unknown binary type ${code}`);
  return new View(buffer);
}

/** Builds the value of a prefix from the array that follows it. */
export function readPrefixed(type: number, parts: unknown[]): unknown {
  if (type === Extension.set) return new Set(parts);
  const [first, second, cause] = parts as [string, string, unknown];
  if (type === Extension.regExp) return new RegExp(first, second);
  if (ERROR_TYPES[first]) return ERROR_TYPES[first](second, { cause });
  return Object.assign(new Error(second, { cause }), { name: first });
}

/**
 * `ValuePacker` refuses an error that is named `AggregateError`, or after a member of `Object.prototype`. In an old entry, such
 * an error decodes as it first did: to whatever the function of that name made of a message and options.
 */
const ERROR_TYPES: Readonly<Record<string, (message: string, options: ErrorOptions) => unknown>> = {
  ...{ Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError },
  AggregateError: (message) => new AggregateError(message, '[object Object]'),
};
