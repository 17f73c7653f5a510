import { types } from 'node:util';
import { hasCircularReference } from '../codec/circular-reference.ts';
import { isFakeDatePrototype } from '../codec/fake-date.ts';
import { FLOAT16_ADVICE, formatPath } from '../codec/value-packer.ts';
import { ValueRefused } from '../errors.ts';
import { BINARY_TYPES, COUNT_MAX, ERROR_TYPES, ITEM_DEPTH_MAX, Tag } from './item-tags.ts';

/** A frame begins with its length. */
const LENGTH_BYTES = 4;
/** A tag and a size, or a tag and a double, take at most this much. */
const PREFIX_BYTES_MAX = 10;

/** Encodes items into frames (item-tags.ts), or refuses an item that would not come back exactly. */
export class ItemWriter {
  #bytes = Buffer.allocUnsafeSlow(256);
  #at = LENGTH_BYTES;
  /** The path from the item to the value that is being written. */
  readonly #path: (string | number)[] = [];
  #name: () => string = () => '';

  /** The size of the items that were written since the last frame. */
  get length(): number {
    return this.#at - LENGTH_BYTES;
  }

  /** @throws ValueRefused, with the result of `name` in its message. */
  write(item: unknown, name: () => string): void {
    this.#name = name;
    this.#value(item, 0);
  }

  takeFrame(): Buffer {
    this.#bytes.writeUInt32BE(this.length);
    const frame = Buffer.from(this.#bytes.subarray(0, this.#at));
    this.#at = LENGTH_BYTES;
    return frame;
  }

  #value(value: unknown, depth: number): void {
    if (typeof value === 'string') this.#string(value);
    else if (typeof value === 'number') this.#number(value);
    else if (value === undefined || value === null || typeof value === 'boolean') this.#tag(Tag[`${value}`]);
    else if (typeof value === 'bigint') this.#tag(Tag.bigint).#string(String(value));
    else if (typeof value !== 'object') this.#refuse(depth, `is a ${typeof value}`, 'Keep only data');
    else if (depth === ITEM_DEPTH_MAX) this.#refuseNesting(value, depth);
    else {
      // Types are recognized by name, so that values from another realm work too (`node:vm`, and some test
      // runners).
      const type = typeOf(value);
      if (type === 'Object' || type === null) this.#object(value, type === null, depth);
      else this.#builtIn(value, type, depth);
    }
  }

  #string(text: string): void {
    const encoding = text.isWellFormed() ? 'utf8' : 'utf16le';
    const length = Buffer.byteLength(text, encoding);
    this.#tag(encoding === 'utf8' ? Tag.string : Tag.utf16, length).#reserve(length);
    this.#at += this.#bytes.write(text, this.#at, encoding);
  }

  #number(value: number): void {
    if (Number.isInteger(value) && value >= 0 && value <= COUNT_MAX && !Object.is(value, -0))
      this.#tag(Tag.count, value);
    // A NaN can have any payload, which would make equal items differ.
    else
      this.#at = this.#tag(Tag.double).#bytes.writeDoubleBE(
        Number.isNaN(value) ? Number.NaN : value,
        this.#at,
      );
  }

  #object(value: object, lacksPrototype: boolean, depth: number): void {
    const keys = Object.keys(value);
    for (const symbol of Object.getOwnPropertySymbols(value))
      if (Object.prototype.propertyIsEnumerable.call(value, symbol))
        this.#refuse(depth, `has the key ${String(symbol)}`, 'Use a string key');
    this.#tag(lacksPrototype ? Tag.objectWithoutPrototype : Tag.object, keys.length);
    for (const key of keys) {
      this.#path[depth] = key;
      this.#string(key);
      this.#value((value as Record<string, unknown>)[key], depth + 1);
    }
  }

  #array(values: readonly unknown[], depth: number): void {
    const keys = Object.keys(values);
    // The indexes come first and in order, so the count and the last key reveal any hole or extra property.
    if (keys.length !== values.length || (keys.length > 0 && keys.at(-1) !== String(keys.length - 1)))
      this.#refuse(depth, 'is an array with holes or extra properties', 'Convert it with Array.from()');
    this.#tag(Tag.array, values.length).#values(values, depth);
  }

  #values(values: readonly unknown[], depth: number): void {
    for (let at = 0; at < values.length; at += 1) {
      this.#path[depth] = at;
      this.#value(values[at], depth + 1);
    }
  }

  #builtIn(value: object, type: string, depth: number): void {
    const kind = kindOf(value, type);
    if (kind === 'array') this.#array(value as unknown[], depth);
    else if (kind === 'binary') this.#binary(value as ArrayBuffer, BINARY_NAMES.indexOf(type));
    else if (kind === 'date') this.#tag(Tag.date).#number((value as Date).getTime());
    else if (types.isFloat16Array(value)) this.#refuse(depth, 'is a Float16Array', FLOAT16_ADVICE);
    else if (kind === null)
      this.#refuse(depth, `is an instance of ${type || 'a class'}`, 'Keep its data as a plain object');
    // The reader rejects such an error, and by then the log may have been compacted.
    else if (kind === 'error' && typeof (value as Error).message !== 'string')
      this.#refuse(depth, 'is an error whose message is not a string', 'Convert the message with String()');
    else {
      const parts = partsOf(value, type);
      this.#tag(Tag[kind], kind === 'map' ? parts.length / 2 : parts.length).#values(parts, depth);
    }
  }

  #binary(value: ArrayBufferView | ArrayBuffer, type: number): void {
    const bytes = ArrayBuffer.isView(value)
      ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
      : new Uint8Array(value);
    this.#tag(Tag.binary).#tag(type, bytes.length).#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes one byte and an optional size, and leaves room for a double. */
  #tag(tag: number, size?: number): this {
    this.#reserve(PREFIX_BYTES_MAX);
    this.#bytes[this.#at++] = tag;
    if (size === undefined) return this;
    let rest = size;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) this.#bytes[this.#at++] = 0x80 | (rest % 0x80);
    this.#bytes[this.#at++] = rest;
    return this;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.#bytes.length, this.#at + length));
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#bytes = larger;
  }

  #refuseNesting(value: object, depth: number): never {
    const problem = hasCircularReference(value)
      ? 'has a circular reference'
      : `is nested more than ${ITEM_DEPTH_MAX} levels deep`;
    this.#refuse(depth, problem, 'Refer to other items by their keys');
  }

  #refuse(depth: number, problem: string, advice: string): never {
    throw new ValueRefused(formatPath(this.#path.slice(0, depth)), `of ${this.#name()} ${problem}`, advice);
  }
}

const BINARY_NAMES = BINARY_TYPES.map(({ name }) => name);
const ERROR_FIELDS = ['name', 'message', 'cause', 'stack'];

type Kind = 'array' | 'binary' | 'date' | 'map' | 'set' | 'regExp' | 'error';

/**
 * Returns null unless the value is of the built-in class named `type`, and has no fields that this class
 * lacks.
 */
function kindOf(value: object, type: string): Kind | null {
  if (type === 'Array' && Array.isArray(value)) return 'array';
  if (BINARY_NAMES.includes(type) && (ArrayBuffer.isView(value) || types.isArrayBuffer(value)))
    return 'binary';
  const keys = Object.keys(value);
  if (types.isNativeError(value) && ERROR_TYPES.some(({ name }) => name === type))
    return keys.every((key) => ERROR_FIELDS.includes(key)) ? 'error' : null;
  const [kind = null, isGenuine] = CLASSES.get(type) ?? [];
  return keys.length === 0 && isGenuine?.(value) ? kind : null;
}

const CLASSES = new Map<string, readonly [Kind, (value: object) => boolean]>([
  ['Date', ['date', types.isDate]],
  ['Map', ['map', types.isMap]],
  ['Set', ['set', types.isSet]],
  ['RegExp', ['regExp', types.isRegExp]],
]);

function partsOf(value: object, type: string): unknown[] {
  if (types.isMap(value)) return [...value].flat();
  if (types.isSet(value)) return [...value];
  if (types.isRegExp(value)) return [value.source, value.flags, value.lastIndex];
  const { name, message, cause } = value as Error;
  return 'cause' in value ? [type, name, message, cause] : [type, name, message];
}

/**
 * Returns the name of the value's class, or null if it has no prototype. Only a plain object gets `Object`.
 */
function typeOf(value: object): string | null {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null) return null;
  if (prototype === Object.prototype) return 'Object';
  if (isFakeDatePrototype(prototype)) return 'Date';
  const name = Object.hasOwn(prototype, 'constructor') ? String(prototype.constructor?.name) : '';
  return name === 'Object' && Object.getPrototypeOf(prototype) !== null ? '' : name;
}
