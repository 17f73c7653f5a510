import { prepareForKey } from '../../platform/index-keys.ts';
import { fieldName, NAME_LENGTH_MAX, shortText } from '../codec/short-texts.ts';
import { BINARY_TYPES, ERROR_TYPES, ITEM_DEPTH_MAX, Tag } from './item-tags.ts';

/**
 * Decodes the items of one frame (item-tags.ts). Every method throws a RangeError if the bytes are malformed.
 */
export class ItemReader {
  readonly #bytes: Buffer;
  readonly #onPart: ((part: unknown) => void) | undefined;
  #at = 0;

  /** @param onPart - Sees each decoded part of an item, and may end the reading with an error. */
  constructor(frame: Buffer, onPart?: (part: unknown) => void) {
    this.#bytes = frame;
    this.#onPart = onPart;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  read(): unknown {
    return this.#value(0);
  }

  /** Reads an item that a codec has encoded. */
  readBuffer(): Buffer {
    const value = this.read();
    if (!Buffer.isBuffer(value)) throw malformed();
    return value;
  }

  #value(depth: number): unknown {
    if (depth > ITEM_DEPTH_MAX + 1) throw malformed();
    const tag = this.#byte();
    switch (tag) {
      case Tag.undefined:
        return undefined;
      case Tag.null:
        return null;
      case Tag.false:
      case Tag.true:
        return tag === Tag.true;
      case Tag.count:
        return this.#size();
      case Tag.double:
        return this.#bytes.readDoubleBE(this.#skip(8));
      case Tag.string:
        return this.#text();
      case Tag.utf16:
        return this.#bytes.toString('utf16le', this.#skip(this.#size()), this.#at);
      case Tag.array:
        // An array that has grown has room to spare.
        return this.#values(this.#size(), depth).slice();
      case Tag.set:
        return new Set(this.#values(this.#size(), depth));
      case Tag.map:
        return this.#map(depth);
      case Tag.object:
      case Tag.objectWithoutPrototype:
        return this.#object(tag === Tag.object ? {} : Object.create(null), depth);
      case Tag.binary:
        return this.#binary();
      default:
        return construct(tag, this.#values(tag === Tag.bigint || tag === Tag.date ? 1 : this.#size(), depth));
    }
  }

  #part(depth: number): unknown {
    const part = this.#value(depth);
    this.#onPart?.(part);
    return part;
  }

  #text(): string {
    const start = this.#skip(this.#size());
    return shortText(this.#bytes, start, this.#at - start) ?? this.#bytes.toString('utf8', start, this.#at);
  }

  #name(depth: number): unknown {
    const length = this.#bytes[this.#at + 1] as number;
    const isShortString = this.#bytes[this.#at] === Tag.string && length <= NAME_LENGTH_MAX;
    return isShortString ? fieldName(this.#bytes, this.#skip(2 + length) + 2, length) : this.#value(depth);
  }

  #values(count: number, depth: number): unknown[] {
    const values: unknown[] = [];
    while (values.length < count) values.push(this.#part(depth + 1));
    return values;
  }

  #map(depth: number): Map<unknown, unknown> {
    const map = new Map<unknown, unknown>();
    for (let left = this.#size(); left > 0; left -= 1) map.set(this.#part(depth + 1), this.#part(depth + 1));
    return map;
  }

  #object(object: Record<string, unknown>, depth: number): object {
    let takesAnyKey = false;
    for (let left = this.#size(); left > 0; left -= 1) {
      const key = this.#name(depth + 1);
      const value = this.#part(depth + 1);
      if (typeof key !== 'string') throw malformed();
      if (!takesAnyKey) takesAnyKey = prepareForKey(object, key);
      // An assignment to this key would set the prototype.
      if (key === '__proto__')
        Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
      else object[key] = value;
    }
    return object;
  }

  /** The result has memory of its own, so that it neither retains the frame nor shares Node's pool. */
  #binary(): unknown {
    const type = BINARY_TYPES[this.#byte()];
    if (type === undefined) throw malformed();
    const { buffer } = new Uint8Array(this.#bytes.subarray(this.#skip(this.#size()), this.#at));
    if (type === ArrayBuffer) return buffer;
    return type === Buffer ? Buffer.from(buffer) : Reflect.construct(type, [buffer]);
  }

  #size(): number {
    let size = 0;
    for (let factor = 1; factor <= 2 ** 28; factor *= 0x80) {
      const byte = this.#byte();
      size += (byte & 0x7f) * factor;
      if (byte < 0x80) return size;
    }
    throw malformed();
  }

  #byte(): number {
    return this.#bytes[this.#skip(1)] as number;
  }

  /** Moves past `length` bytes, and returns their offset. */
  #skip(length: number): number {
    if (length > this.#bytes.length - this.#at) throw malformed();
    this.#at += length;
    return this.#at - length;
  }
}

function construct(tag: number, parts: readonly unknown[]): unknown {
  const [first, second, third, cause] = parts;
  if (tag === Tag.date && typeof first === 'number') return new Date(first);
  if (tag === Tag.bigint && typeof first === 'string' && /^-?\d+$/.test(first)) return BigInt(first);
  if (tag === Tag.regExp && typeof first === 'string' && typeof second === 'string')
    return Object.assign(regExpOf(first, second), { lastIndex: third });
  const type = ERROR_TYPES.find(({ name }) => name === first);
  if (tag !== Tag.error || type === undefined || typeof third !== 'string') throw malformed();
  const error = new type(third, parts.length > 3 ? { cause } : undefined);
  return second === first ? error : Object.assign(error, { name: second });
}

function regExpOf(source: string, flags: string): RegExp {
  try {
    return new RegExp(source, flags);
  } catch (cause) {
    throw new RangeError('the snapshot has a regular expression that this version of Node.js cannot parse', {
      cause,
    });
  }
}

const malformed = (): RangeError =>
  new RangeError('the snapshot has an item that encodeItems() cannot have written');
