// Records which watched queries have read which keys, so that a write finds them without visiting the others.

import { type RangeEntry, RangeIndex } from '../../node/events/range-index.ts';

/** A query that reads more keys and ranges of one tree is given a single range that covers them all. */
const RANGES_MAX = 4096;
/** The same holds once they take this much memory, because a key that is looked up may have any length. */
const RANGES_BYTES_MAX = 4 * 2 ** 20;
/** The memory that one key or range of a query takes besides its text. */
const RANGE_BYTES = 400;

/** Sort keys. `to` is exclusive, and null for the single key `from`. */
type Range = readonly [from: string, to: string | null];

/** The queries that have read the same key or range. They share an entry, so that a write removes them all in one step. */
interface Group {
  readonly id: string;
  readonly entry: RangeEntry<Group> | null;
  readonly members: Set<ReadSet>;
}

/** The watched queries that have read the rows of one table, or the entries of one index. */
export class Readers {
  /** A key is its own id. The id of a range begins with a character that no sort key has. */
  readonly #groups = new Map<string, Group>();
  readonly #ranges = new RangeIndex<Group>();

  onWrite(key: string): void {
    if (this.#groups.size === 0) return;
    const touched: Group[] = [];
    this.#ranges.forEachContaining([key], (group) => touched.push(group));
    const ofKey = this.#groups.get(key);
    if (ofKey !== undefined) touched.push(ofKey);
    for (const group of touched) this.#outdate(group);
  }

  /** Called if any key may have changed. */
  onReplaced(): void {
    for (const group of this.#groups.values()) this.#outdate(group);
  }

  join([from, to]: Range, reads: ReadSet): Group {
    const id = to === null ? from : `\u0100${from}\u0100${to}`;
    const group = this.#groups.get(id) ?? this.#add(id, from, to);
    group.members.add(reads);
    return group;
  }

  leave(group: Group, reads: ReadSet): void {
    if (group.members.delete(reads) && group.members.size === 0) this.#delete(group);
  }

  #add(id: string, from: string, to: string | null): Group {
    const group = { id, entry: null as Group['entry'], members: new Set<ReadSet>() };
    if (to !== null) group.entry = this.#ranges.add({ from, to }, group);
    this.#groups.set(id, group);
    return group;
  }

  #outdate(group: Group): void {
    this.#delete(group);
    for (const reads of group.members) reads.outdate();
    group.members.clear();
  }

  #delete({ id, entry }: Group): void {
    this.#groups.delete(id);
    if (entry !== null) this.#ranges.delete(entry);
  }
}

/** The keys and ranges that a running query has read of one tree. Once they are too many, one range that covers them takes their place. */
class TreeReads {
  /** Null once the cover has replaced them. */
  #ranges: Range[] | null = [];
  #bytes = 0;
  #cover: [from: string, to: string] | null = null;

  get ranges(): readonly Range[] {
    return this.#ranges ?? [this.#cover as Range];
  }

  add(range: Range): void {
    if (this.#ranges === null) {
      this.#widenCover(range);
      return;
    }
    this.#bytes += bytesOf(range);
    if (this.#ranges.push(range) <= RANGES_MAX && this.#bytes <= RANGES_BYTES_MAX) return;
    for (const earlier of this.#ranges) this.#widenCover(earlier);
    this.#ranges = null;
  }

  #widenCover([from, to]: Range): void {
    const end = to ?? `${from}\0`;
    this.#cover ??= [from, end];
    if (from < this.#cover[0]) this.#cover[0] = from;
    if (end > this.#cover[1]) this.#cover[1] = end;
  }
}

/** Collects the reads of a query while it runs. */
export class ReadLog {
  readonly trees = new Map<Readers, TreeReads>();

  addKey(readers: Readers, key: string): void {
    this.#readsOf(readers).add([key, null]);
  }

  addRange(readers: Readers, from: string, to: string): void {
    if (from < to) this.#readsOf(readers).add([from, to]);
  }

  #readsOf(readers: Readers): TreeReads {
    return this.trees.getOrInsertComputed(readers, () => new TreeReads());
  }
}

/** All that one run of a query has read. It reports the first write into that. */
export class ReadSet implements ReadSet {
  memoryBytes = 0;
  #onStale: (() => void) | null;
  readonly #joined: (readonly [Readers, Group])[] = [];

  constructor(log: ReadLog, onStale: () => void) {
    this.#onStale = onStale;
    for (const [readers, { ranges }] of log.trees)
      for (const range of ranges) {
        this.#joined.push([readers, readers.join(range, this)]);
        this.memoryBytes += bytesOf(range);
      }
  }

  /** The other groups keep this set until it is released, because a write must not wait for their removal. */
  outdate(): void {
    const onStale = this.#onStale;
    this.#onStale = null;
    onStale?.();
  }

  release(): void {
    this.#onStale = null;
    for (const [readers, group] of this.#joined.splice(0)) readers.leave(group, this);
  }
}

function bytesOf([from, to]: Range): number {
  return RANGE_BYTES + 3 * (from.length + (to?.length ?? 0));
}
