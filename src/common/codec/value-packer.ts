import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { formatValue } from '../../raft/option-validation.ts';
import { type Allocate, ByteWriter } from '../../transport/wire/byte-writer.ts';
import { ValueRefused } from '../errors.ts';
import { hasCircularReference } from './circular-reference.ts';
import {
  BINARY_TYPES,
  bytesOf,
  EXTENSION_TAGS,
  Extension,
  writeBigint,
  writeBinary,
  writeBuffer,
  writeDate,
  writeMarker,
} from './extensions.ts';
import type { HiddenDataRule } from './hidden-data.ts';
import { instanceKind, isBuiltIn, isThenable, kindWithoutJson, nameOf } from './instance-kind.ts';
import { type RegExpRule, regExpRefusal } from './regexp-refusal.ts';

/**
 * Encodes a value as MessagePack, or refuses it. It accepts only values whose data every Kontiki release decodes
 * unchanged. Every replica must decode what one replica encoded, and an undecodable entry would stop them all,
 * again after every restart.
 *
 * It does not preserve prototypes, private and non-enumerable fields, the shared identity of an object that is
 * referenced twice, or the stack of an error. `instanceKind` decides what the data of a class instance is.
 */
export class ValuePacker {
  /** Whether the last value contained an instance whose class decoding does not restore. */
  lostClass = false;
  /** Called with the prototype of each such instance, once the value has been encoded. */
  onLostClass: ((prototype: object) => void) | null = null;
  /** Refuses the instances with data outside their fields. Results and events have no such rule, because old entries must replay. */
  hiddenData: HiddenDataRule | null = null;
  readonly #lostPrototypes = new Set<object>();
  readonly #writer: ByteWriter;
  readonly #regExpRule: RegExpRule;
  /** The path from the root value to the part being encoded: one key per level, or null for a `toJSON` call. */
  readonly #keys: (string | number | null)[] = [];
  /** The objects on that path whose `toJSON` was called. */
  readonly #converting: object[] = [];
  #isPacking = false;

  /**
   * @param allocate - Allocates the output buffers. By default each value gets a separate buffer.
   * @param regExpRule - Decides which regular expressions are refused.
   */
  constructor(allocate?: Allocate, regExpRule: RegExpRule = regExpRefusal) {
    this.#writer = new ByteWriter(allocate);
    this.#regExpRule = regExpRule;
  }

  /**
   * Encodes a value. Equal values produce equal bytes, provided that their keys are in the same order.
   *
   * @throws ValueRefused if the value's data would not decode unchanged, or what a getter or `toJSON` throws.
   */
  pack(value: unknown): Buffer {
    // A getter of the value being encoded may call `pack` again. Use a new packer for that inner call, so
    // that it does not overwrite this one's state.
    if (this.#isPacking) {
      const inner = new ValuePacker(undefined, this.#regExpRule);
      inner.hiddenData = this.hiddenData;
      return inner.pack(value);
    }
    this.#isPacking = true;
    this.lostClass = false;
    try {
      this.#pack(value, 0);
      if (this.lostClass) for (const prototype of this.#lostPrototypes) this.onLostClass?.(prototype);
      return this.#writer.copy();
    } finally {
      if (this.lostClass) this.#lostPrototypes.clear();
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
        writeMarker(this.#writer, Extension.undefined);
        break;
      case 'bigint':
        writeBigint(this.#writer, value);
        break;
      case 'object':
        if (value === null) this.#writer.uint8(0xc0);
        else this.#object(value, depth);
        break;
      default:
        this.#refuse(depth, `is a ${typeof value}`, 'Pass only data');
    }
  }

  #text(text: string, depth: number): void {
    // Most strings and keys are short and ASCII, and so need neither of the checks.
    if (this.#writer.shortAscii(text)) return;
    if (losesMark(text))
      this.#refuseText(
        depth,
        'is a string that begins with a byte order mark',
        'Pass bytes or text.slice(1)',
      );
    // Lone surrogates are common, because programs truncate user input in the middle of an emoji. Replace
    // them with U+FFFD, as any UTF-8 encoder does, instead of refusing the value.
    this.#writer.text(text.isWellFormed() ? text : text.toWellFormed());
  }

  #number(value: number): void {
    if (Object.is(value, -0)) this.#writer.taggedFloat64(0xcb, value);
    else this.#writer.number(value);
  }

  #object(value: object, depth: number): void {
    if (depth === CYCLE_CHECK_DEPTH && hasCircularReference(value))
      this.#refuse(depth, 'contains a circular reference', 'Remove the cycle');
    if (depth === DEPTH_MAX) {
      // Refuse deep nesting even if this thread could encode it. Decoding is recursive too, and the thread
      // that decodes the value may have a smaller stack.
      this.#refuse(depth, `is nested more than ${DEPTH_MAX} levels deep`, 'Reduce the nesting');
    }
    const prototype: object | null = Object.getPrototypeOf(value);
    if (prototype === Object.prototype || prototype === null) this.#properties(value, depth);
    else if (prototype === Array.prototype && Array.isArray(value)) this.#array(value, depth);
    else if (prototype === Buffer.prototype) writeBuffer(this.#writer, value as Buffer);
    else if (prototype === Uint8Array.prototype && ArrayBuffer.isView(value))
      writeBinary(this.#writer, value as Uint8Array, 1);
    else this.#instance(value, depth, prototype);
  }

  #properties(value: object, depth: number): void {
    const keys = Object.keys(value);
    if (keys.length <= 0xffff) this.#writer.tagged16(0xde, keys.length);
    else this.#writer.tagged32(0xdf, keys.length);
    if (!staysDistinct(keys)) {
      this.#refuseText(
        depth,
        'has keys that differ only in lone surrogates',
        'Split strings at character boundaries',
      );
    }
    for (const key of keys) {
      this.#keys[depth] = key;
      if (key === '__proto__') this.#refuseText(depth + 1, 'would set a prototype', 'Rename the key');
      this.#text(key, depth + 1);
      this.#pack((value as Record<string, unknown>)[key], depth + 1);
    }
    for (const symbol of Object.getOwnPropertySymbols(value)) {
      if (!Object.prototype.propertyIsEnumerable.call(value, symbol)) continue;
      this.#refuse(depth, `has the key ${String(symbol)}`, 'Use a string key');
    }
  }

  #array(values: readonly unknown[], depth: number): void {
    const { length } = values;
    if (!hasOnlyItems(values))
      this.#refuse(depth, 'is an array with holes or extra properties', 'Convert it with Array.from()');
    this.#writer.array(length);
    for (let at = 0; at < length; at += 1) {
      this.#keys[depth] = at;
      this.#pack(values[at], depth + 1);
    }
  }

  /**
   * Encodes an object whose prototype is not that of a plain object, an array or bytes of this realm. It calls
   * `#properties` and `#array` itself, because with more frames per level `DEPTH_MAX` levels can overflow the stack.
   */
  #instance(value: object, depth: number, prototype: object): void {
    const type: string = prototype.constructor?.name ?? '';
    const binary = BINARY_TYPES.get(type);
    if (binary === undefined && !isBuiltIn(prototype, type)) this.#loseClass(prototype);
    if (Array.isArray(value)) this.#array(value, depth);
    else if (binary !== undefined && isBinary(value, type)) writeBinary(this.#writer, bytesOf(value), binary);
    else {
      let kind = instanceKind(value, type);
      // A library's class can have the name of a built-in one, as `Map` has in Immutable.js.
      if (kind === 'json' || (kind === 'fields' && type !== 'Object')) this.#loseClass(prototype);
      if (kind === 'json') {
        if (this.#json(value, depth)) return;
        kind = kindWithoutJson(value);
      }
      if (kind === 'fields') this.#fields(value, depth, prototype);
      else if (kind === 'date') writeDate(this.#writer, value as Date);
      else if (kind === 'set') this.#array(this.#beginSet(value as Set<unknown>, depth), depth);
      else if (kind === 'regexp') this.#regExp(value as RegExp, depth);
      else if (kind === 'error') this.#array(this.#beginError(value as Error), depth);
      else this.#refuseInstance(value, depth, type);
    }
  }

  #fields(value: object, depth: number, prototype: object): void {
    const hidden = this.hiddenData?.(value, prototype) ?? null;
    if (hidden === null) this.#properties(value, depth);
    else {
      const problem = `is an instance of ${nameOf(prototype) || 'a class'} with ${hidden}`;
      this.#refuse(depth, problem, 'Give the class a toJSON method, pass a plain object');
    }
  }

  #loseClass(prototype: object): void {
    this.lostClass = true;
    this.#lostPrototypes.add(prototype);
  }

  /**
   * Encodes the result of the value's `toJSON`, or returns false if that is the value itself. The call counts as a
   * level of nesting, so that an endless chain of such calls is refused.
   */
  #json(value: object, depth: number): boolean {
    const json: unknown = (value as { toJSON(): unknown }).toJSON();
    if (json === value) return false;
    // The search in `#object` does not call `toJSON`, and so misses cycles through or within its result.
    if (this.#converting.includes(value) || (depth >= CYCLE_CHECK_DEPTH && hasCircularReference(json)))
      this.#refuse(depth, 'contains a circular reference', 'Remove the cycle');
    this.#keys[depth] = null;
    this.#converting.push(value);
    try {
      this.#pack(json, depth + 1);
    } finally {
      this.#converting.pop();
    }
    return true;
  }

  /** Writes the prefix of an error, and returns the array that must follow it. */
  #beginError({ name, message, cause }: Error): unknown[] {
    writeMarker(this.#writer, Extension.error);
    return [name, message, cause];
  }

  /** Writes the prefix of a set, and returns the array that must follow it. */
  #beginSet(set: Set<unknown>, depth: number): unknown[] {
    const members = [...set];
    if (!staysDistinct(members.filter((member) => typeof member === 'string'))) {
      this.#refuseText(
        depth,
        'has members that differ only in lone surrogates',
        'Split strings at character boundaries',
      );
    }
    writeMarker(this.#writer, Extension.set);
    return members;
  }

  #regExp(value: RegExp, depth: number): void {
    const { source, flags } = value;
    const refusal = this.#regExpRule(value);
    if (refusal !== null) this.#refuse(depth, `is a regular expression ${refusal.problem}`, refusal.advice);
    writeMarker(this.#writer, Extension.regExp);
    this.#array([source, flags], depth);
  }

  #refuseInstance(value: object, depth: number, type: string): never {
    if (isThenable(value)) this.#refuse(depth, 'is a promise', 'Await it first');
    if (types.isMap(value)) this.#refuse(depth, 'is a Map', 'Pass an object or an array of its entries');
    if (types.isFloat16Array(value)) this.#refuse(depth, 'is a Float16Array', FLOAT16_ADVICE);
    const problem = type === '' ? 'is not a plain object' : `is an instance of ${type}`;
    this.#refuse(depth, problem, 'Pass its data as a plain object');
  }

  #refuse(depth: number, problem: string, advice: string): never {
    throw this.#refusal(depth, problem, advice);
  }

  #refuseText(depth: number, problem: string, advice: string): never {
    const refusal = this.#refusal(depth, problem, advice);
    refusalsOfText.add(refusal);
    throw refusal;
  }

  #refusal(depth: number, problem: string, advice: string): ValueRefused {
    return new ValueRefused(
      formatPath(this.#keys.slice(0, depth).filter((key) => key !== null)),
      problem,
      advice,
    );
  }
}

function hasOnlyItems(values: readonly unknown[]): boolean {
  // `Object.keys` would make a string for each item.
  if (Object.values(values).length !== values.length) return false;
  for (let at = 0; at < values.length; at += 1) if (!(at in values)) return false;
  return true;
}

const refusalsOfText = new WeakSet<object>();

/** Returns whether a value was refused for the content of a string or key, which any end user can type, and not for its type. */
export function isRefusalOfText(error: unknown): boolean {
  return refusalsOfText.has(Object(error));
}

/**
 * A fast path for decoding a top-level `Uint8Array`, which many commands are. Returns null for any other
 * value.
 */
export function unpackedBytes(packed: Uint8Array): Uint8Array | null {
  const headerLength = EXTENSION_HEADER_LENGTHS.get(packed[0] ?? 0);
  const length = headerLength === undefined ? null : lengthOfBytes(packed, headerLength);
  if (headerLength === undefined || length === null) return null;
  // Allocating an array and then copying into it is about 25% faster than `new Uint8Array(source)`.
  const bytes = new Uint8Array(length);
  bytes.set(new Uint8Array(packed.buffer, packed.byteOffset + headerLength + 2, length));
  return bytes;
}

/**
 * Returns the length of the `Uint8Array` encoded after the extension header, or null if the input is not
 * exactly one plain `Uint8Array`.
 */
function lengthOfBytes(packed: Uint8Array, headerLength: number): number | null {
  if (packed[headerLength] !== Extension.binary || packed[headerLength + 1] !== 1) return null;
  let length = 0;
  for (let at = 1; at < headerLength; at += 1) length = length * 256 + (packed[at] ?? 0);
  return packed.length === headerLength + 1 + length ? length - 1 : null;
}

/** Returns whether these bytes are exactly what `ValuePacker` writes for a plain `Uint8Array`. */
export function isPackedBytes(packed: Uint8Array): boolean {
  const headerLength = EXTENSION_HEADER_LENGTHS.get(packed[0] ?? 0);
  const length = headerLength === undefined ? null : lengthOfBytes(packed, headerLength);
  // Accept only the shortest MessagePack extension header that can hold the length, since that is what
  // `ValuePacker` writes. The length in the header includes one extra byte for the kind of typed array.
  return length !== null && headerLength === (length < 0xff ? 2 : length < 0xffff ? 3 : 5);
}

/**
 * Returns whether the keys remain distinct after the encoder has replaced their lone UTF-16 surrogates with
 * U+FFFD. If two keys collided, one would be lost along with its value.
 */
function staysDistinct(keys: readonly string[]): boolean {
  if (keys.every((key) => key.isWellFormed())) return true;
  return new Set(keys.map((key) => key.toWellFormed())).size === keys.length;
}

/** The name of a constructor is not enough: the decoder throws if the bytes do not fit the type that it names. */
function isBinary(value: object, type: string): value is ArrayBufferView | ArrayBuffer {
  return (
    (ArrayBuffer.isView(value) || types.isArrayBuffer(value)) &&
    Reflect.get(value, Symbol.toStringTag) === type
  );
}

/** Formats a key path in JavaScript syntax, such as `.items[3].at`. */
export function formatPath(keys: readonly (string | number)[]): string {
  const steps = keys.slice(0, KEYS_SHOWN).map((key) => {
    if (typeof key === 'number') return `[${key}]`;
    return /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(key) ? `.${key}` : `[${formatValue(key)}]`;
  });
  return `${steps.join('')}${keys.length > KEYS_SHOWN ? '...' : ''}`;
}

/** The nesting limit. Encoding and decoding both use at least one stack frame per level. */
export const DEPTH_MAX = 1000;
const CYCLE_CHECK_DEPTH = 16;
/**
 * Maps the first byte (tag) of a MessagePack extension to the number of header bytes before its type byte.
 */
const EXTENSION_HEADER_LENGTHS: ReadonlyMap<number, number> = new Map([
  [EXTENSION_TAGS.in8, 2],
  [EXTENSION_TAGS.in16, 3],
  [EXTENSION_TAGS.in32, 5],
]);
/** Neither the codec nor `encodeItems` has a type for a `Float16Array`, and a replica must be able to decode all that the others write. */
export const FLOAT16_ADVICE = 'Convert it to a Float32Array, pass its bytes as a Uint8Array';
const KEYS_SHOWN = 10;

/** Up to 0.12.0, a member that lacked the native addon of msgpackr dropped the mark from a string of more than 64 bytes. */
export function losesMark(text: string): boolean {
  return text.startsWith('\uFEFF') && Buffer.byteLength(text) > 64;
}
