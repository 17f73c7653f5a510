import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { shown } from '../raft/option-mistakes.ts';
import { ByteWriter, type SizeTags, type TakeMemory } from '../transport/byte-writer.ts';
import { ValueRefused } from './errors.ts';
import { holdsItself } from './holds-itself.ts';

/**
 * Packs a value as MessagePack, in msgpackr's dialect, or refuses it. Written is only what every release unpacks as it
 * was, on every Node, with and without msgpackr's native part: what one replica packed all of them unpack, and what
 * they cannot read stops them all, again after each restart.
 *
 * Not told apart: an object without a prototype from a plain one, one part that is there twice from two equal ones, and
 * errors by their stack.
 */
export class ValuePacker {
  readonly #writer: ByteWriter;
  /** The way from the whole value to the part that is being packed: a key for each level. */
  readonly #keys: (string | number)[] = [];
  #isPacking = false;

  /** @param take - memory for what is packed. Default: each its own. */
  constructor(take?: TakeMemory) {
    this.#writer = new ByteWriter(take);
  }

  /** Equal values give equal bytes, if their keys are in the same order. @throws ValueRefused */
  pack(value: unknown): Buffer {
    // A getter in the value may pack another.
    if (this.#isPacking) return new ValuePacker().pack(value);
    this.#isPacking = true;
    try {
      this.#pack(value, 0);
      return this.#writer.copy();
    } finally {
      this.#writer.clear();
      this.#isPacking = false;
    }
  }

  #pack(value: unknown, depth: number): void {
    switch (typeof value) {
      case 'string':
        this.#text(value, depth);
        break;
      case 'number':
        this.#number(value);
        break;
      case 'boolean':
        this.#writer.uint8(value ? 0xc3 : 0xc2);
        break;
      case 'undefined':
        this.#mark(0);
        break;
      case 'bigint':
        this.#bigint(value);
        break;
      case 'object':
        if (value === null) this.#writer.uint8(0xc0);
        else this.#object(value, depth);
        break;
      default:
        this.#refuse(depth, `is a ${typeof value}`, 'Give data only');
    }
  }

  #text(text: string, depth: number): void {
    if (text.startsWith('\uFEFF') && Buffer.byteLength(text) > 64) {
      // msgpackr unpacks it without the mark where its native part is not installed.
      this.#refuse(depth, 'is text that begins with a byte order mark', 'Give bytes, or text.slice(1)');
    }
    // End users type emoji, and programs cut what they typed: half of one becomes U+FFFD, as wherever text becomes bytes.
    this.#writer.text(text.isWellFormed() ? text : text.toWellFormed());
  }

  #number(value: number): void {
    if (Object.is(value, -0)) this.#writer.taggedFloat64(0xcb, value);
    else this.#writer.number(value);
  }

  #bigint(value: bigint): void {
    const isSigned = BigInt.asIntN(64, value) === value;
    if (isSigned || BigInt.asUintN(64, value) === value) {
      this.#writer.uint8(isSigned ? 0xd3 : 0xcf);
      this.#writer.bytes(twosComplement(value, 1));
      return;
    }
    let words = Math.ceil((value < 0 ? -value : value).toString(16).length / 16);
    if (BigInt.asIntN(64 * words, value) !== value) words += 1;
    this.#extension(0x42, twosComplement(value, words));
  }

  #object(value: object, depth: number): void {
    if (depth === DEPTH_UNUSUAL && holdsItself(value))
      this.#refuse(depth, 'holds itself', 'Give something flatter');
    if (depth === DEPTH_MAX) {
      // Whoever unpacks it may have less of a stack than this thread.
      this.#refuse(depth, `is more than ${DEPTH_MAX} levels down`, 'Give something flatter');
    }
    const prototype: object | null = Object.getPrototypeOf(value);
    if (prototype === Object.prototype || prototype === null) this.#properties(value, depth);
    else if (prototype === Array.prototype && Array.isArray(value)) this.#array(value, depth);
    else if (prototype === Buffer.prototype) {
      this.#writer.sized(BYTES, (value as Buffer).length);
      this.#writer.bytes(value as Buffer);
    } else if (prototype === Uint8Array.prototype && ArrayBuffer.isView(value))
      this.#binary(value as Uint8Array, 1);
    else this.#instance(value, depth, prototype);
  }

  #properties(value: object, depth: number): void {
    const keys = Object.keys(value);
    if (keys.length <= 0xffff) this.#writer.tagged16(0xde, keys.length);
    else this.#writer.tagged32(0xdf, keys.length);
    if (!staysDistinct(keys)) {
      this.#refuse(depth, 'has keys that differ only in halves of characters', 'Cut text between characters');
    }
    for (const key of keys) {
      this.#keys[depth] = key;
      if (key === '__proto__') this.#refuse(depth + 1, 'would set a prototype', 'Give it another name');
      this.#text(key, depth + 1);
      this.#pack((value as Record<string, unknown>)[key], depth + 1);
    }
    for (const symbol of Object.getOwnPropertySymbols(value)) {
      if (!Object.prototype.propertyIsEnumerable.call(value, symbol)) continue;
      this.#refuse(depth, `has the key ${String(symbol)}`, 'Use a text for it');
    }
  }

  #array(values: readonly unknown[], depth: number): void {
    const { length } = values;
    const keys = Object.keys(values);
    // Indexes come before all others, and in order.
    if (keys.length !== length || (length > 0 && keys[length - 1] !== String(length - 1))) {
      this.#refuse(depth, 'is an array with holes, or with properties of its own', 'Give Array.from() of it');
    }
    this.#writer.array(length);
    for (let at = 0; at < length; at += 1) {
      this.#keys[depth] = at;
      this.#pack(values[at], depth + 1);
    }
  }

  /** What else the language has: by name, so that it may be of another realm (`node:vm`, and test runners that use it). */
  #instance(value: object, depth: number, prototype: object): void {
    const type: string = prototype.constructor?.name ?? '';
    const binary = BINARY_TYPES.get(type);
    if (type === 'Object' && Object.getPrototypeOf(prototype) === null) this.#properties(value, depth);
    else if (type === 'Array' && Array.isArray(value)) this.#array(value, depth);
    else if (binary !== undefined && (ArrayBuffer.isView(value) || types.isArrayBuffer(value))) {
      this.#binary(bytesOf(value), binary);
    } else if (Object.keys(value).length > 0) this.#refuseInstance(value, depth, type);
    else if (type === 'Date' && types.isDate(value)) this.#date(value);
    else if (type === 'Set' && types.isSet(value)) this.#set([...value], depth);
    else if (type === 'RegExp' && types.isRegExp(value) && value.lastIndex === 0) {
      this.#pattern(value, depth);
    } else if (ERROR_TYPES.includes(type) && types.isNativeError(value)) {
      this.#mark(0x65);
      this.#array([type, value.message, value.cause], depth);
    } else this.#refuseInstance(value, depth, type);
  }

  #set(members: readonly unknown[], depth: number): void {
    if (!staysDistinct(members.filter((member) => typeof member === 'string'))) {
      this.#refuse(
        depth,
        'has members that differ only in halves of characters',
        'Cut text between characters',
      );
    }
    this.#mark(0x73);
    this.#array(members, depth);
  }

  #pattern({ source, flags }: RegExp, depth: number): void {
    if (NEWER_SYNTAX.test(source)) {
      this.#refuse(
        depth,
        'is a regular expression that an older Node cannot read',
        'Give its source as text',
      );
    }
    if (!source.isWellFormed()) {
      // With U+FFFD in its place it would match something else, or be no pattern at all, and stop whoever unpacks it.
      this.#refuse(depth, 'is a regular expression with half of a character', 'Escape it, as in /\\uD800/');
    }
    this.#mark(0x78);
    this.#array([source, flags], depth);
  }

  #binary(bytes: Uint8Array, type: number): void {
    this.#writer.sized(EXTENSION, 1 + bytes.length);
    this.#writer.tagged8(0x74, type);
    this.#writer.bytes(bytes);
  }

  /** Seconds since 1970, and nanoseconds within them: in 4, 8 or 12 bytes. */
  #date(date: Date): void {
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
    this.#extension(0xff, bytes);
  }

  /** An extension that says of what kind the value after it is. */
  #mark(type: number): void {
    this.#writer.tagged16(0xd4, type << 8);
  }

  #extension(type: number, bytes: Uint8Array): void {
    const fixed = FIXED_LENGTHS.indexOf(bytes.length);
    if (fixed >= 0) this.#writer.uint8(0xd4 + fixed);
    else this.#writer.sized(EXTENSION, bytes.length);
    this.#writer.uint8(type);
    this.#writer.bytes(bytes);
  }

  #refuseInstance(value: object, depth: number, type: string): never {
    if (types.isPromise(value)) this.#refuse(depth, 'is a promise', 'Await it first');
    if (types.isMap(value)) this.#refuse(depth, 'is a Map', 'Give an object, or an array of its entries');
    const what = type === '' ? 'is no plain object' : `is an instance of ${type}`;
    this.#refuse(depth, what, 'Give its data');
  }

  #refuse(depth: number, what: string, instead: string): never {
    throw new ValueRefused(partAt(this.#keys.slice(0, depth)), what, instead);
  }
}

/** A whole value that is a plain Uint8Array, as many commands are; null for any other. msgpackr gives the same, and copies twice. */
export function unpackedBytes(packed: Uint8Array): Uint8Array | null {
  const head = HEADS_OF_BYTES.get(packed[0] ?? 0);
  const length = head === undefined ? null : lengthOfBytes(packed, head);
  if (head === undefined || length === null) return null;
  // In two steps it takes a quarter less than as a copy that the constructor makes.
  const bytes = new Uint8Array(length);
  bytes.set(new Uint8Array(packed.buffer, packed.byteOffset + head + 2, length));
  return bytes;
}

/** null: behind a head of so many bytes stands no plain Uint8Array, or not just one. */
function lengthOfBytes(packed: Uint8Array, head: number): number | null {
  if (packed[head] !== 0x74 || packed[head + 1] !== 1) return null;
  let length = 0;
  for (let at = 1; at < head; at += 1) length = length * 256 + (packed[at] ?? 0);
  return packed.length === head + 1 + length ? length - 1 : null;
}

/** Whether `ValuePacker` makes just these of a plain Uint8Array. */
export function isPackedBytes(packed: Uint8Array): boolean {
  const head = HEADS_OF_BYTES.get(packed[0] ?? 0);
  const length = head === undefined ? null : lengthOfBytes(packed, head);
  // The shortest head that holds the length, which counts a byte more.
  return length !== null && head === (length < 0xff ? 2 : length < 0xffff ? 3 : 5);
}

/** Of two keys that become the same text, one would be lost with its value. */
function staysDistinct(keys: readonly string[]): boolean {
  if (keys.every((key) => key.isWellFormed())) return true;
  return new Set(keys.map((key) => key.toWellFormed())).size === keys.length;
}

function bytesOf(value: ArrayBufferView | ArrayBuffer): Uint8Array {
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value);
}

function twosComplement(value: bigint, words: number): Buffer {
  const digits = BigInt.asUintN(64 * words, value).toString(16);
  return Buffer.from(digits.padStart(16 * words, '0'), 'hex');
}

/** As a program would say it. */
function partAt(keys: readonly (string | number)[]): string {
  const steps = keys.slice(0, KEYS_SHOWN).map((key) => {
    if (typeof key === 'number') return `[${key}]`;
    return /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(key) ? `.${key}` : `[${shown(key)}]`;
  });
  return `${steps.join('')}${keys.length > KEYS_SHOWN ? '...' : ''}`;
}

/** Both packing and unpacking go down one call or more for each level. */
const DEPTH_MAX = 1000;
const DEPTH_UNUSUAL = 16;
const BYTES: SizeTags = { in8: 0xc4, in16: 0xc5, in32: 0xc6 };
const EXTENSION: SizeTags = { in8: 0xc7, in16: 0xc8, in32: 0xc9 };
/** How many bytes stand before an extension's type, by the first of them. */
const HEADS_OF_BYTES: ReadonlyMap<number, number> = new Map([
  [EXTENSION.in8, 2],
  [EXTENSION.in16, 3],
  [EXTENSION.in32, 5],
]);
/** What came after the oldest Node that is supported: modifiers, `(?i:x)`, and names that stand for two groups. */
const NEWER_SYNTAX = /(?<!\\)\(\?(?!:)[ims]*-?[ims]*:|\(\?<([^<=!>]+)>[\s\S]*\(\?<\1>/;
/** Extensions of these lengths have tags of their own, from 0xd4 on. */
const FIXED_LENGTHS = [1, 2, 4, 8, 16];
const BINARY_TYPES: ReadonlyMap<string, number> = new Map([
  ['Int8Array', 0],
  ['Uint8Array', 1],
  ['Uint8ClampedArray', 2],
  ['Int16Array', 3],
  ['Uint16Array', 4],
  ['Int32Array', 5],
  ['Uint32Array', 6],
  ['Float32Array', 7],
  ['Float64Array', 8],
  ['BigInt64Array', 9],
  ['BigUint64Array', 10],
  ['ArrayBuffer', 16],
  ['DataView', 17],
]);
const ERROR_TYPES = [
  'Error',
  'EvalError',
  'RangeError',
  'ReferenceError',
  'SyntaxError',
  'TypeError',
  'URIError',
];
const KEYS_SHOWN = 10;
