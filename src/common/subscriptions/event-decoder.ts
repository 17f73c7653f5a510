import { Buffer } from 'node:buffer';
import { shallowCopyOf } from '../../platform/index-keys.ts';
import type { CommandCodec } from '../codec/command-codec.ts';

/** Larger events are not remembered, which bounds the memory that an idle decoder keeps alive. */
const REMEMBERED_BYTES_MAX = 16 * 1024;
/** A smaller event is copied or decoded about as fast as it is found in a `WeakMap`. */
const SHARED_BYTES_MIN = 1024;
const NOT_PLAIN = Symbol('not plain');

/**
 * The key of an option with which a reader inside Kontiki promises not to modify its events, which are objects. Such
 * readers get one value for a large event, so its cost does not grow with their number.
 */
export const sharesEvents: unique symbol = Symbol.for('kontiki.sharesEvents');

/**
 * Decodes the events of several subscriptions. Each gets a value of its own, because a reader may modify it. The
 * subscriptions that receive one event get the same `bytes`, so from the third on, the value is copied instead of
 * decoded. That is faster, and the copies share their strings.
 */
export class EventDecoder {
  readonly #codec: Pick<CommandCodec<unknown>, 'decode'>;
  #bytes: Uint8Array | null = null;
  /** The value of `#bytes`, which no reader has seen. Null until the bytes are decoded a second time. */
  #original: { readonly value: unknown } | typeof NOT_PLAIN | null = null;

  readonly #shared = new WeakMap<Uint8Array, WeakRef<object>>();

  constructor(codec: Pick<CommandCodec<unknown>, 'decode'>) {
    this.#codec = codec;
  }

  decodeShared(bytes: Uint8Array): unknown {
    if (bytes.length < SHARED_BYTES_MIN) return this.decode(bytes);
    let value = this.#shared.get(bytes)?.deref();
    if (value === undefined) {
      value = this.#codec.decode(bytes) as object;
      this.#shared.set(bytes, new WeakRef(value));
    }
    return value;
  }

  decode(bytes: Uint8Array): unknown {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes.length <= REMEMBERED_BYTES_MAX ? bytes : null;
      this.#original = null;
      return this.#codec.decode(bytes);
    }
    if (this.#original === NOT_PLAIN) return this.#codec.decode(bytes);
    this.#original ??= { value: this.#codec.decode(bytes) };
    const { value } = this.#original;
    const copy = copyOf(value);
    if (copy !== NOT_PLAIN) return copy;
    this.#original = NOT_PLAIN;
    return value;
  }
}

/** Copies primitives, buffers, arrays and plain objects. Returns `NOT_PLAIN` if the value contains anything else. */
function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Buffer.isBuffer(value)) return Uint8Array.prototype.slice.call(value);
  if (Array.isArray(value)) {
    const items = value.map(copyOf);
    return items.includes(NOT_PLAIN) ? NOT_PLAIN : items;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return NOT_PLAIN;
  const fields = shallowCopyOf(value);
  for (const name of Object.keys(fields)) {
    fields[name] = copyOf(fields[name]);
    if (fields[name] === NOT_PLAIN) return NOT_PLAIN;
  }
  return fields;
}
