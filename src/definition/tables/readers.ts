// Records which watched queries have read which keys, so that a write finds them without visiting the others.

import { type RangeEntry, RangeIndex } from '../../node/events/range-index.ts';

/** A query that reads more keys and ranges of one tree is given a single range that covers them all. */
const RANGES_MAX = 4096;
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

/** Collects the reads of a query while it runs. */
export class ReadLog {
  readonly ranges = new Map<Readers, Range[]>();

  addKey(readers: Readers, key: string): void {
    this.#add(readers, [key, null]);
  }

  addRange(readers: Readers, from: string, to: string): void {
    if (from < to) this.#add(readers, [from, to]);
  }

  #add(readers: Readers, range: Range): void {
    const ranges = this.ranges.get(readers);
    if (ranges === undefined) this.ranges.set(readers, [range]);
    else ranges.push(range);
  }
}

/** All that one run of a query has read. It reports the first write into that. */
export class ReadSet implements ReadSet {
  memoryBytes = 0;
  #onStale: (() => void) | null;
  readonly #joined: (readonly [Readers, Group])[] = [];

  constructor(log: ReadLog, onStale: () => void) {
    this.#onStale = onStale;
    for (const [readers, ranges] of log.ranges)
      for (const range of ranges.length <= RANGES_MAX ? ranges : [coverOf(ranges)]) {
        this.#joined.push([readers, readers.join(range, this)]);
        this.memoryBytes += RANGE_BYTES + 3 * (range[0].length + (range[1]?.length ?? 0));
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

function coverOf(ranges: readonly Range[]): Range {
  let [lowest] = ranges[0] as Range;
  let end = '';
  for (const [from, to] of ranges) {
    const ownEnd = to ?? `${from}\0`;
    if (from < lowest) lowest = from;
    if (ownEnd > end) end = ownEnd;
  }
  return [lowest, end];
}
