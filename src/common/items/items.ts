import { types } from 'node:util';
import { messageOf } from '../../platform/thrown-value.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { ChunkReader } from '../chunk-reader.ts';
import { type CommandCodec, userCodec } from '../codec/command-codec.ts';
import { ItemReader } from './item-reader.ts';
import { ItemWriter } from './item-writer.ts';

// The stored format of a list of items. All integers here have 32 bits, and are big-endian.
//
//     header   "KTKI", the version (1 byte), whether a codec was used (1 byte), the number of items
//     frames   the length of the rest of the frame, and then whole items (item-tags.ts)
//
// With a codec, each item is a `Buffer` of what the codec returned.

const MAGIC = 'KTKI';
const VERSION = 1;
const HEADER_BYTES = 10;
/**
 * A frame ends with the first item that reaches this size. Encoding or decoding that much takes about a
 * millisecond.
 */
export const FRAME_BYTES = 64 * 1024;

export interface ItemOptions<Item> {
  /**
   * Converts each item to bytes and back, for example to keep its class. Both functions need the same one.
   */
  readonly codec?: CommandCodec<Item> | undefined;
}

/**
 * The items as they were at the call of `encodeItems`. The entries of a `Map` are split, which is several
 * times faster to copy.
 */
interface Copy {
  readonly keys: readonly unknown[] | null;
  readonly values: readonly unknown[];
}

/**
 * Turns a list of items, such as a `Map`, into the chunks of a snapshot. The list is copied at once, and the
 * chunks are encoded as they are read, so a large state does not block the event loop. The items themselves
 * are not copied: `apply` must replace an item instead of changing it. Equal items in the same order give
 * equal bytes.
 *
 * Without a codec, an item comes back exactly. It may consist of primitives other than symbols, plain
 * objects, arrays, maps, sets, dates, regular expressions, built-in errors and binary data.
 *
 * ```js
 * snapshot() { return encodeItems(this.seats); }
 * async restore(chunks) { this.seats = await decodeItems(chunks, { into: new Map() }); }
 * ```
 *
 * @returns Chunks whose iteration throws `ValueRefused` at an item that would not come back exactly, or an
 *   error that names the item if the codec fails.
 */
export function encodeItems<Item>(
  items: Iterable<Item>,
  { codec }: ItemOptions<Item> = {},
): Iterable<Uint8Array> {
  if (typeof items !== 'object' || items === null || !(Symbol.iterator in items))
    throw new TypeError(
      `encodeItems: expected an array, a Map or another iterable, found ${formatValue(items)}; for an object, pass Object.entries()`,
    );
  const copy: Copy =
    types.isMap(items) && items.constructor.name === 'Map'
      ? { keys: [...items.keys()], values: [...items.values()] }
      : { keys: null, values: [...items] };
  const checked = codec && (userCodec('codec', codec) as CommandCodec<unknown>);
  return new ItemChunks(() => chunksOf(copy, checked));
}

/**
 * Marks every `ItemChunks`. A state machine and its node may use different copies of Kontiki, and `instanceof`
 * fails between copies.
 */
const ITEM_CHUNKS = Symbol.for('kontiki.itemChunks');

export const isItemChunks = (value: unknown): boolean => ITEM_CHUNKS in Object(value);

/** The result of `encodeItems`. It can be read more than once. */
export class ItemChunks implements Iterable<Uint8Array> {
  readonly #read: () => Iterator<Uint8Array>;

  constructor(read: () => Iterator<Uint8Array>) {
    this.#read = read;
    Object.defineProperty(this, ITEM_CHUNKS, { value: true });
  }

  [Symbol.iterator](): Iterator<Uint8Array> {
    return this.#read();
  }
}

/**
 * Reads the chunks that `encodeItems` has made, however they are divided, and resolves with the items. It
 * waits for each chunk, and a node lets the event loop run between them.
 *
 * @param options - `into` is an empty `Map` or `Set` to fill and return, instead of a new array. Building a
 *   large one afterwards would block the event loop.
 * @throws RangeError if the bytes are not from `encodeItems`, are cut short, or are of a later version.
 */
export function decodeItems<Key, Value>(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  options: ItemOptions<[Key, Value]> & { readonly into: Map<Key, Value> },
): Promise<Map<Key, Value>>;
export function decodeItems<Item>(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  options: ItemOptions<Item> & { readonly into: Set<Item> },
): Promise<Set<Item>>;
export function decodeItems<Item = unknown>(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  options?: ItemOptions<Item>,
): Promise<Item[]>;
export async function decodeItems(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { codec, into = [] }: ItemOptions<unknown> & { readonly into?: unknown } = {},
): Promise<unknown> {
  const add = adderFor(into);
  await forEachItem(chunks, (item, at) => void add(item, at), codec && userCodec('codec', codec));
  return into;
}

/** Receives an item and its position. If it returns a promise, the next item waits for that. */
type OnItem = (item: unknown, at: number) => Promise<void> | undefined;

/** Like `decodeItems`, but passes each item on instead of collecting them. */
export async function forEachItem(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  onItem: OnItem,
  codec?: CommandCodec<unknown>,
): Promise<void> {
  const source = checkedChunks(chunks);
  try {
    await readItems(new ChunkReader(source), codec, onItem);
  } finally {
    // A stream whose bytes were rejected still holds its file.
    await source.return(undefined);
  }
}

async function readItems(
  reader: ChunkReader,
  codec: CommandCodec<unknown> | undefined,
  onItem: OnItem,
): Promise<void> {
  const count = parseHeader(await reader.take(HEADER_BYTES), codec !== undefined);
  for (let read = 0; read < count;) {
    const frame = await takeFrame(reader);
    if (frame === null)
      throw new RangeError(`the snapshot is cut short: it has only ${read} of its ${count} items`);
    for (const items = new ItemReader(frame); !items.isAtEnd; read += 1) {
      if (read === count) throw surplus(count);
      const pause = onItem(codec === undefined ? items.read() : codec.decode(items.readBuffer()), read);
      if (pause !== undefined) await pause;
    }
  }
  if ((await reader.take(1)) !== null) throw surplus(count);
}

async function takeFrame(reader: ChunkReader): Promise<Buffer | null> {
  const length = (await reader.take(4))?.readUInt32BE();
  return length === undefined ? null : reader.take(length);
}

/** Returns whether these bytes begin as the chunks of `encodeItems` do. */
export function isOfItems(bytes: Uint8Array): boolean {
  return String.fromCharCode(...bytes.subarray(0, MAGIC.length)) === MAGIC;
}

/** Returns the first chunk of a list of `count` items. */
export function itemsHeader(count: number, hasCodec = false): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(MAGIC, 'latin1');
  header.set([VERSION, Number(hasCodec)], MAGIC.length);
  header.writeUInt32BE(count, MAGIC.length + 2);
  return header;
}

function* chunksOf({ keys, values }: Copy, codec: CommandCodec<unknown> | undefined): Generator<Uint8Array> {
  yield itemsHeader(values.length, codec !== undefined);
  const writer = new ItemWriter();
  for (let at = 0; at < values.length; at += 1) {
    const item = keys === null ? values[at] : [keys[at], values[at]];
    const name = (): string => `item ${at}${keys === null ? '' : ` (key ${formatValue(keys[at])})`}`;
    writer.write(codec === undefined ? item : encodeWith(codec, item, name), name);
    if (writer.length >= FRAME_BYTES || at === values.length - 1) yield writer.takeFrame();
  }
}

function encodeWith(codec: CommandCodec<unknown>, item: unknown, name: () => string): Buffer {
  try {
    const bytes = codec.encode(item);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  } catch (cause) {
    throw new Error(`the codec cannot encode ${name()}: ${messageOf(cause)}`, { cause });
  }
}

/** Returns the number of items. */
function parseHeader(header: Buffer | null, hasCodec: boolean): number {
  if (header === null || !isOfItems(header))
    throw new RangeError(
      'the snapshot was not written by encodeItems(), or is cut short. If earlier code wrote it, restore() must still read that format (docs/guide/hand-written.md#change-over-to-encodeitems)',
    );
  const [version, hadCodec] = header.subarray(MAGIC.length);
  if (version !== VERSION)
    throw new RangeError(
      `the snapshot has version ${version} of encodeItems(), and this Kontiki reads version ${VERSION}: upgrade it`,
    );
  if (hadCodec !== Number(hasCodec))
    throw new RangeError(
      `the snapshot was written ${hasCodec ? 'without' : 'with'} a codec, so decodeItems() needs ${hasCodec ? 'none' : 'the same one'}`,
    );
  return header.readUInt32BE(MAGIC.length + 2);
}

function adderFor(into: unknown): (item: unknown, at: number) => void {
  if (Array.isArray(into) && into.length === 0) return (item) => into.push(item);
  if (types.isSet(into) && into.size === 0) return (item) => into.add(item);
  // A restore must replace the whole state, so a collection that is in use would keep what the snapshot
  // lacks.
  if (!types.isMap(into) || into.size > 0)
    throw new TypeError('decodeItems: `into` must be an empty Map or Set, such as `new Map()`');
  return (item, at) => {
    if (!Array.isArray(item) || item.length !== 2)
      throw new TypeError(
        `item ${at} of the snapshot is not a pair of a key and a value, so it cannot go into a Map`,
      );
    into.set(item[0], item[1]);
  };
}

async function* checkedChunks(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  if (types.isUint8Array(chunks))
    throw new TypeError('decodeItems: expected a list of chunks, found one chunk; pass `[bytes]`');
  if (!(Symbol.asyncIterator in Object(chunks) || Symbol.iterator in Object(chunks)))
    throw new TypeError(`decodeItems: expected the chunks of a snapshot, found ${formatValue(chunks)}`);
  for await (const chunk of chunks) {
    if (!types.isUint8Array(chunk))
      throw new TypeError(`decodeItems: expected chunks of bytes, found a chunk of type ${typeof chunk}`);
    yield chunk;
  }
}

const surplus = (count: number): RangeError =>
  new RangeError(`the snapshot has more bytes than its ${count} items`);
