// The lab compares values by the text that `util.inspect` prints, which shows only their fields. Every `Temporal` value prints
// as `{}`, and so does an instance that has only private fields. Such values would all be equal, so they are first replaced by
// stand-ins that have the same content in fields.
import type { KeyObject } from 'node:crypto';
import { type InspectOptions, inspect, types } from 'node:util';
import { hiddenInValue, privateFieldOf } from '../../src/common/codec/hidden-data.ts';
import { classesOf, nameOf } from '../../src/common/codec/instance-kind.ts';
import { isError } from '../../src/platform/thrown-value.ts';
import { privateFieldsOfEach } from './hidden-state.ts';

/** Like `inspect`, but it also shows the content that is in no field. See `RevealOptions` for `readsPrivate`. */
export function inspectContent(value: unknown, options: InspectOptions, readsPrivate = false): string {
  const text = inspect(value, options);
  if (!MAY_HIDE_CONTENT.test(text) && !(readsPrivate && hasPrivateFieldWithin(value))) return text;
  const shown = revealed(value, { depth: options.depth ?? 2, readsPrivate }).value;
  return shown === value ? text : inspect(shown, options);
}

/** Returns the class of the first part of a value whose content cannot be read, or null. `text` is the value as printed with `readsPrivate`. */
export function unreadablePartOf(value: unknown, text: string): string | null {
  return text.includes(UNREADABLE) ? revealed(value, { readsPrivate: true }).unreadable : null;
}

/** The key that marks the stand-in of a part whose content cannot be read. */
const UNREADABLE = '<unreadable>';

/** Matches the text of an instance or of a getter. Most values have neither, and need no second reading. */
const MAY_HIDE_CONTENT = /[^\s:,>)[{](?<!null prototype\]) \{|\[Getter/;

/**
 * The text of an error, of a subclass of `Array` or `Map`, or of an instance of an anonymous class does not show that it may have
 * private fields. The value must have no getter, which this would call.
 */
function hasPrivateFieldWithin(value: unknown): boolean {
  // The loop also visits the parts that it adds, each once.
  const parts = new Set(isObject(value) ? [value] : []);
  for (const part of parts) {
    if (types.isProxy(part) || hasPrivateField(part)) return true;
    for (const inner of innerValuesOf(part)) if (isObject(inner)) parts.add(inner);
  }
  return false;
}

function innerValuesOf(object: object): Iterable<unknown> {
  if (ArrayBuffer.isView(object)) return [];
  if (types.isMap(object) || types.isSet(object)) return object;
  return isError(object) ? [...Object.values(object), object.cause] : Object.values(object);
}

function hasPrivateField(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  return prototype !== null && privateFieldOf(prototype) !== null;
}

interface RevealOptions {
  /** The number of levels that are read below the value itself. */
  readonly depth?: number;
  /**
   * Whether private fields and getters are read too. That suits an answer, all of which a caller may use. In a state machine's own
   * fields they may be a cache, which need not be equal, and any other difference shows in some answer.
   */
  readonly readsPrivate?: boolean;
}

interface Revealed {
  /** A copy with stand-ins, or the value itself if it hides nothing. */
  readonly value: unknown;
  /** The class of the first part whose content cannot be read, such as `WeakMap`. */
  readonly unreadable: string | null;
}

function revealed(value: unknown, options: RevealOptions): Revealed {
  return isObject(value) ? new Revealer(options).reveal(value) : { value, unreadable: null };
}

type Fields = Record<PropertyKey, unknown>;

interface Part {
  readonly original: object;
  readonly copy: object;
  readonly level: number;
}

/** The built-in classes without `toJSON` whose content can be read, by their string tags. */
const READERS = new Map<unknown, (instance: never) => unknown>([
  ['URLSearchParams', Array.from],
  ['Headers', Array.from],
  ['FormData', Array.from],
  ['Intl.Locale', String],
  ['KeyObject', (key: KeyObject) => key.export({ format: 'jwk' })],
  ['WebAssembly.Memory', ({ buffer }: { readonly buffer: ArrayBuffer }) => buffer],
]);

/** `inspect` shows all that these objects hold. */
const IS_SHOWN = [
  types.isDate,
  types.isRegExp,
  types.isBoxedPrimitive,
  types.isAnyArrayBuffer,
  ArrayBuffer.isView,
];
/** `inspect` shows the values in these objects, but a program cannot read them without an effect, or at once. */
const IS_SHOWN_ONLY = [types.isPromise, types.isMapIterator, types.isSetIterator];

/** The parts of an error that are not enumerable. */
const ERROR_PARTS = ['name', 'message', 'cause', 'errors', 'error', 'suppressed'];

/** Copies a value level by level, so a deep value needs no stack, and the inspector reads many instances in one session. */
class Revealer {
  readonly #depth: number;
  readonly #readsPrivate: boolean;
  readonly #copies = new Map<object, object>();
  readonly #unfilled: Part[] = [];
  readonly #withPrivateData: Part[] = [];
  #hasStandIn = false;
  #unreadable: string | null = null;

  constructor({ depth = Number.POSITIVE_INFINITY, readsPrivate = false }: RevealOptions) {
    this.#depth = depth;
    this.#readsPrivate = readsPrivate;
  }

  reveal(value: object): Revealed {
    const copy = this.#copyOf(value, 0);
    while (this.#unfilled.length > 0) {
      for (const part of this.#unfilled.splice(0)) this.#attempt(part, () => this.#fill(part));
      this.#fillPrivateData(this.#withPrivateData.splice(0));
    }
    return { value: this.#hasStandIn ? copy : value, unreadable: this.#unreadable };
  }

  #copyOf(value: unknown, level: number): unknown {
    if (!isObject(value) || level > this.#depth || IS_SHOWN.some((is) => is(value))) return value;
    // The trap of a proxy is the user's code, like a getter.
    if (types.isProxy(value) && !this.#readsPrivate) return value;
    if (IS_SHOWN_ONLY.some((is) => is(value))) {
      const hidden = /([\w.]+) \{\}/.exec(inspect(value, { customInspect: false }))?.[1];
      return hidden === undefined || !this.#readsPrivate ? value : this.#markUnreadable({}, hidden);
    }
    return this.#copies.getOrInsertComputed(value, () => {
      const copy = emptyCopyOf(value);
      this.#unfilled.push({ original: value, copy, level });
      return copy;
    });
  }

  #fill(part: Part): void {
    const content = this.#contentOf(part);
    if (content !== null) this.#addHidden(part, content);
    this.#fillItems(part);
    // A `toJSON` may leave out a public field. The symbols of an instance without such fields are its internals.
    if (content === null || Object.keys(part.original).length > 0) this.#fillFields(part);
  }

  #fillItems({ original, copy, level }: Part): void {
    const copyOf = (item: unknown): unknown => this.#copyOf(item, level + 1);
    if (copy instanceof Map)
      for (const [key, item] of original as Map<unknown, unknown>) copy.set(copyOf(key), copyOf(item));
    else if (copy instanceof Set) for (const item of original as Set<unknown>) copy.add(copyOf(item));
    else if (isError(original))
      for (const name of ERROR_PARTS.filter((one) => one in original))
        setField(copy, name, copyOf(Reflect.get(original, name)));
  }

  #fillFields(part: Part): void {
    const { original, copy, level } = part;
    for (const key of Reflect.ownKeys(original)) {
      const field = Object.getOwnPropertyDescriptor(original, key);
      if (!field?.enumerable) continue;
      if ('value' in field) setField(copy, key, this.#copyOf(field.value, level + 1));
      else if (this.#readsPrivate) this.#addHidden(part, { [key]: Reflect.get(original, key) });
      else Object.defineProperty(copy, key, field);
    }
  }

  /** Returns what an instance holds outside its fields and items, if it has a way to show that. */
  #contentOf(part: Part): Fields | null {
    const { original, copy } = part;
    const isOrdinary = copy instanceof StandIn && !isError(original);
    if (!(isOrdinary ? hidesData(original) : hasPrivateField(original))) return null;
    const { toJSON, [Symbol.toStringTag]: tag } = original as Fields;
    const key = Object.hasOwn(original, 'value') ? '<value>' : 'value';
    const read = READERS.get(tag);
    if (read !== undefined) return { [key]: read(original as never) };
    if (typeof toJSON === 'function') return { [key]: toJSON.call(original) };
    if (this.#readsPrivate && !isPlatformObject(original)) this.#withPrivateData.push(part);
    else this.#markUnreadable(part.copy);
    return null;
  }

  #fillPrivateData(parts: readonly Part[]): void {
    if (parts.length === 0) return;
    const fields = privateFieldsOfEach(parts.map(({ original }) => original));
    for (const [at, part] of parts.entries()) {
      const own = (fields[at] ?? []).map(({ name, value }) => [name, value]);
      this.#attempt(part, () =>
        this.#addHidden(part, own.length > 0 ? Object.fromEntries(own) : otherDataOf(part.original)),
      );
    }
  }

  #addHidden({ copy, level }: Part, content: Fields): void {
    this.#hasStandIn = true;
    for (const key of Reflect.ownKeys(content)) setField(copy, key, this.#copyOf(content[key], level + 1));
  }

  /** A getter, a `toJSON` or a revoked proxy can throw. */
  #attempt(part: Part, read: () => void): void {
    try {
      read();
    } catch {
      this.#markUnreadable(part.copy);
    }
  }

  #markUnreadable(copy: object, name = nameOf(Object.getPrototypeOf(copy))): object {
    if (!this.#readsPrivate) return copy;
    this.#unreadable ??= name;
    this.#hasStandIn = true;
    setField(copy, UNREADABLE, true);
    return copy;
  }
}

/**
 * Returns the data of an instance in which the inspector has found no private field: its fields that are not enumerable, and its
 * getters. A compiler for an older target moves private fields to a WeakMap, which only those getters reveal.
 */
function otherDataOf(instance: object): Fields {
  const prototype: object = Object.getPrototypeOf(instance);
  const getters = classesOf(prototype)
    .flatMap((one) => Object.entries(Object.getOwnPropertyDescriptors(one)))
    .flatMap(([name, { get }]) => (get === undefined ? [] : name));
  if (getters.length === 0 && hasPrivateField(instance))
    throw new TypeError('the private fields cannot be read');
  const names = [...Object.getOwnPropertyNames(instance), ...getters];
  return Object.fromEntries(names.map((name) => [name, Reflect.get(instance, name)]));
}

/** A value of `Temporal` keeps its data out of its fields even if a subclass adds some. */
function hidesData(instance: object): boolean {
  const isTemporal = String(Reflect.get(instance, Symbol.toStringTag)).startsWith('Temporal.');
  return isTemporal || hiddenInValue(instance, Object.getPrototypeOf(instance)) !== null;
}

/**
 * The classes of JavaScript and Node.js have a string tag or a native constructor. Their data is internal to the engine or to Node.js.
 * A class with private fields is the user's own, unless it is a global such as `Response`.
 */
function isPlatformObject(instance: object): boolean {
  const prototype: object = Object.getPrototypeOf(instance);
  if (hasPrivateField(instance)) return Reflect.get(globalThis, nameOf(prototype)) === prototype.constructor;
  return Symbol.toStringTag in instance || String(prototype.constructor).endsWith('[native code] }');
}

/** The copy of an instance has a subclass with the name of its real class, whose getters would throw for an object that it has not built. */
class StandIn {}
const standInClasses = new Map<string, new () => object>();

function emptyCopyOf(value: object): object {
  if (types.isMap(value)) return new Map();
  if (types.isSet(value)) return new Set();
  let name = 'Proxy';
  try {
    if (Array.isArray(value)) return new Array(value.length);
    const prototype: object | null = Object.getPrototypeOf(value);
    if (prototype === null || Object.getPrototypeOf(prototype) === null) return {};
    name = String(Reflect.get(value, Symbol.toStringTag) ?? nameOf(prototype));
  } catch {
    // Reading the same object for its content fails too, and then notes it as unreadable.
  }
  return new (standInClasses.getOrInsertComputed(name, () =>
    Object.defineProperty(class extends StandIn {}, 'name', { value: name }),
  ))();
}

/** An assignment would change the prototype for the key `__proto__`. */
function setField(object: object, key: PropertyKey, value: unknown): void {
  Object.defineProperty(object, key, { value, enumerable: true, configurable: true });
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
