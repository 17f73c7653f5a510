// Estimates the heap of a decoded object from its keys, for `decodedSize`. V8 has four ways to store fields, and their costs differ
// a thousandfold:
//
// - Objects with the same few names share a *hidden class*, and hold only their values. Each new sequence of names needs a class.
// - An object with many names has a hash table of its own.
// - Keys that are small array indexes get an array that reaches beyond the highest of them.
// - Indexes that lie far apart get another hash table.

const SLOT = 8;
/** An empty object has room for four values. */
const OBJECT = 56;
const INLINE_VALUES = 4;
const HIDDEN_CLASS = 176;
/** A new class may copy the description of each earlier field. */
const DESCRIPTOR = 24;
const NAME = 32;
/** An object that gets more names than this, one by one, changes to a hash table. */
const CLASS_NAMES_MAX = 19;
/** V8 remembers only so many successors of a class, and makes any other again for each object. */
const SUCCESSORS_MAX = 1500;
const TABLE = 64;
const TABLE_ENTRY = 24;
/** An index that lies this far beyond the end of the array makes V8 change to a hash table. */
const GAP_MAX = 1024;
/** V8 lets an array of this many slots be almost empty. */
const SPARSE_SLOTS_MAX = 5000;
/** Beyond that, the average distance between the indexes decides. Between these two distances, V8 may use either form. */
const TABLE_FROM_SPREAD = 4;
const ARRAY_UP_TO_SPREAD = 27;
/** An array grows by half, and both arrays exist for a moment. */
const GROWING_SLOT = 20;
const INDEX_KEY = 32;
/** Up to this size for each index, an object is no larger than other data of its encoded size can be. */
const ORDINARY_INDEX = 200;
/** The estimate takes little memory itself, because it treats further classes and names as new each time. */
const REMEMBERED_MAX = 20_000;

/** The place at which a name first occurs. */
interface Name {
  readonly start: number;
  readonly end: number;
}

/** The classes that follow a class, by the added name. */
type HiddenClass = Map<Name, HiddenClass>;

/** Remembers the names and classes of one value, which its objects share. */
export class ObjectLayouts {
  readonly empty: HiddenClass = new Map();
  /** See `DecodedSize.sparseBytes`. */
  sparseBytes = 0;
  /** The names by their hashes. */
  readonly #names = new Map<number, Name>();
  /** Only one object of each depth is open at a time. */
  readonly #open: ObjectLayout[] = [];
  #classes = 0;

  begin(depth: number): ObjectLayout {
    const layout = this.#open[depth] ?? new ObjectLayout(this);
    this.#open[depth] = layout;
    return layout;
  }

  /** Returns null if the new class is not remembered. */
  addClass(parent: HiddenClass | null, name: Name | null): HiddenClass | null {
    if (parent === null || name === null) return null;
    if (parent.size >= SUCCESSORS_MAX || this.#classes >= REMEMBERED_MAX) return null;
    const added: HiddenClass = new Map();
    parent.set(name, added);
    this.#classes += 1;
    return added;
  }

  /** Returns null if the name is not remembered. */
  nameAt(bytes: Uint8Array, start: number, end: number): Name | null {
    const hash = hashOf(bytes, start, end);
    const known = this.#names.get(hash);
    if (known !== undefined) return isSameText(bytes, known, start, end) ? known : null;
    if (this.#names.size >= REMEMBERED_MAX) return null;
    const name = { start, end };
    this.#names.set(hash, name);
    return name;
  }
}

/** Follows the keys of one object. Each method returns a number of bytes, and their sum is the heap that the object takes. */
class ObjectLayout {
  readonly #shared: ObjectLayouts;
  #class: HiddenClass | null;
  #names = 0;
  #indexes = 0;
  /** The length of the array for indexes. */
  #slots = 0;
  #hasDistantIndex = false;
  #highest = 0;
  /** The highest index at a time when V8 may have used an array. */
  #highestInArray = 0;

  constructor(shared: ObjectLayouts) {
    this.#shared = shared;
    this.#class = shared.empty;
  }

  /** Adds the key whose text lies between `start` and `end`. */
  addKey(bytes: Uint8Array, start: number, end: number): number {
    const index = indexIn(bytes, start, end);
    if (index === null) {
      const name = this.#shared.nameAt(bytes, start, end);
      const isRepeated = name !== null && name.start < start;
      return this.#addName(name) + (isRepeated ? 0 : NAME + 2 * (end - start));
    }
    this.#indexes += 1;
    this.#highest = Math.max(this.#highest, index);
    if (this.#highest <= ARRAY_UP_TO_SPREAD * this.#indexes) this.#highestInArray = this.#highest;
    if (index - this.#slots >= GAP_MAX) this.#hasDistantIndex = true;
    else this.#slots = slotsWith(index, this.#slots);
    return 0;
  }

  /** Adds a key that is no text. msgpackr converts it, and the result can be a new name or any index. */
  addConvertedKey(): number {
    this.#indexes += 1;
    this.#hasDistantIndex = true;
    this.#slots = this.#highest = Number.POSITIVE_INFINITY;
    return this.#addName(null) + NAME;
  }

  /** Ends the object, and makes the layout ready for another. */
  end(): number {
    const bytes = OBJECT + this.#namedBytes + this.#indexedBytes;
    const sparse = SLOT * Math.min(this.#slots, SPARSE_SLOTS_MAX);
    this.#shared.sparseBytes += Math.max(0, sparse - ORDINARY_INDEX * this.#indexes);
    this.#class = this.#shared.empty;
    this.#names = this.#indexes = this.#slots = this.#highest = this.#highestInArray = 0;
    this.#hasDistantIndex = false;
    return bytes;
  }

  #addName(name: Name | null): number {
    this.#names += 1;
    if (this.#names > CLASS_NAMES_MAX) return 0;
    const known = name && this.#class?.get(name);
    this.#class = known ?? this.#shared.addClass(this.#class, name);
    return known ? 0 : HIDDEN_CLASS + DESCRIPTOR * this.#names;
  }

  get #namedBytes(): number {
    if (this.#names > CLASS_NAMES_MAX) return tableBytes(this.#names);
    // Further values go into an array, which has a header of two slots and grows by three.
    const further = this.#names - INLINE_VALUES;
    return further > 0 ? SLOT * (2 + 3 * Math.ceil(further / 3)) : 0;
  }

  get #indexedBytes(): number {
    if (this.#indexes === 0) return 0;
    const sparse = SLOT * (2 + Math.min(this.#slots, SPARSE_SLOTS_MAX));
    if (!this.#hasDistantIndex && this.#slots <= SPARSE_SLOTS_MAX) return sparse;
    const table = this.#highest > TABLE_FROM_SPREAD * this.#indexes ? tableBytes(this.#indexes) : 0;
    // Encoding or hashing such an object makes a string for each index, which matters if there are many.
    const keys = this.#indexes > SPARSE_SLOTS_MAX ? INDEX_KEY * this.#indexes : 0;
    return keys + Math.max(sparse, GROWING_SLOT * this.#highestInArray, table);
  }
}

/** Returns the heap of the array that a decoded object has for its small indexes. An object lists those keys first, in order. */
export function sparseBytesOf(object: object): number {
  let slots = 0;
  for (const key in object) {
    const index = key.charCodeAt(0) <= 0x39 ? Number(key) : Number.NaN;
    if (!(index - slots < GAP_MAX && slots < SPARSE_SLOTS_MAX)) break;
    slots = slotsWith(index, slots);
  }
  return SLOT * slots;
}

/** Returns the length of an object's array once that has room for this index. */
function slotsWith(index: number, slots: number): number {
  return index < slots ? slots : Math.floor(1.5 * (index + 1)) + 16;
}

/** A hash table has a power of two of entries, of which a third are free. A large one also needs its predecessor while it grows. */
function tableBytes(entries: number): number {
  const capacity = Math.max(4, 2 ** Math.ceil(Math.log2(1.5 * entries)));
  return TABLE + TABLE_ENTRY * capacity * (capacity > SPARSE_SLOTS_MAX ? 1.5 : 1);
}

/** Returns null unless the text is an array index. */
function indexIn(bytes: Uint8Array, start: number, end: number): number | null {
  let index = 0;
  for (let at = start; at < end; at += 1) {
    const digit = (bytes[at] as number) - 0x30;
    if (digit < 0 || digit > 9 || (index === 0 && at > start)) return null;
    index = 10 * index + digit;
  }
  return start < end && index < 2 ** 32 - 1 ? index : null;
}

function isSameText(bytes: Uint8Array, name: Name, start: number, end: number): boolean {
  if (end - start !== name.end - name.start) return false;
  for (let at = 0; at < end - start; at += 1) if (bytes[start + at] !== bytes[name.start + at]) return false;
  return true;
}

/** Returns 30 bits of FNV-1a, which a `Map` stores without a box. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >>> 2;
}
