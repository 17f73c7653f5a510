import type { Index, Term, TermRun } from '../../../raft/log/entry.ts';
import type { LogHole, LogPosition } from '../../contract.ts';
import type { BlockHeader } from '../format/block-header.ts';
import { PackedList, type RowFormat } from '../packed-list.ts';

/** The header fields that determine which log entries a block provides. */
export type ReplayedHeader = Pick<
  BlockHeader,
  'number' | 'firstIndex' | 'entryCount' | 'runs' | 'predecessor' | 'repairs'
>;

/**
 * A piece of a block: its entries `firstIndex` .. `lastIndex` inclusive, which are or may be part of the log.
 */
export interface LiveBlock<B extends { readonly header: ReplayedHeader }> {
  readonly block: B;
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /**
   * The last epoch in which these entries were certainly part of the log. A new epoch starts wherever blocks
   * are lost, since those may have truncated the log. See `LiveBlocks`.
   */
  readonly epoch: number;
}

/**
 * A range of log entries that no stored block holds. `anchor` is the index and term of its last entry or of
 * the next one, which identifies the entries to other replicas. It is null if neither term is known.
 */
export interface Gap {
  readonly from: Index;
  readonly to: Index;
  readonly anchor: LogPosition | null;
}

export function isHole(gap: Gap): gap is Gap & LogHole {
  return gap.anchor !== null;
}

/** Returns the index just before the first gap, or the last index of the log if there is no gap. */
export function lastBefore(gaps: readonly { readonly from: Index }[], end: { readonly index: Index }): Index {
  const [first] = gaps;
  return first === undefined ? end.index : first.from - 1;
}

/**
 * Maps the entries of a log to the blocks that hold them, as a list of block pieces in index order.
 *
 * Lost blocks may have truncated the log to an unknown depth. Every piece from before a loss therefore
 * becomes uncertain, and a new *epoch* starts. However, the next block records the last entry of the log it
 * was appended to, and later blocks add entries of that log. By Log Matching (paper 5.3), two logs with an
 * entry of the same index and term agree up to it, and all entries of one term come from one leader, which
 * only appends. So if an uncertain entry has the same term as the next known entry above it, it is part of
 * the log, and so is everything before it in its epoch.
 */
export class LiveBlocks<B extends { readonly header: ReplayedHeader }> {
  readonly #format: RowFormat<LiveBlock<B>>;
  #pieces: PackedList<LiveBlock<B>>;
  /** The position at which `find` starts to search, since most reads are sequential. */
  #nextPosition = 0;
  #epoch = 0;
  /**
   * The index and term, in order, of entries that are known to be in the log although no block holds them.
   * Reset whenever more blocks turn out to be lost, since those may have truncated the log.
   */
  #knownPositions: LogPosition[] = [];
  /**
   * The index and term of an entry that is known to be committed, and so belongs to the log even if the block
   * that stored it is lost. null if none is known.
   */
  #committed: LogPosition | null;
  /**
   * True if lost blocks may have truncated some stored entries, and no later entry is known yet whose term
   * could confirm that they are still in the log.
   */
  #isUnanchored = false;
  #hasUncertainPieces = false;

  /**
   * @param committed - An entry that is certainly in the log, even if no block provides it.
   * @param row - Packs the blocks of a log that stays in memory. By default they are kept as they are.
   */
  constructor(
    committed: LogPosition | null = null,
    row: RowFormat<B> = { width: 1, write: (block) => [block], read: (next) => next() },
  ) {
    this.#committed = committed;
    this.#format = {
      width: 3 + row.width,
      write: ({ firstIndex, lastIndex, epoch, block }) => [firstIndex, lastIndex, epoch, ...row.write(block)],
      read: (next) => ({ firstIndex: next(), lastIndex: next(), epoch: next(), block: row.read(next) }),
    };
    this.#pieces = new PackedList(this.#format);
  }

  /** The number of pieces. */
  get length(): number {
    return this.#pieces.length;
  }

  /** Applies a normal block: truncates the log at the block's first index, then appends its entries. */
  add(block: B): void {
    const { firstIndex, entryCount } = block.header;
    const hasTruncated = this.cutFrom(firstIndex);
    if (entryCount > 0) {
      this.#pieces.push({ block, firstIndex, lastIndex: firstIndex + entryCount - 1, epoch: this.#epoch });
    }
    if (this.#hasUncertainPieces && (hasTruncated || this.#isUnanchored)) this.#resolveUncertainPieces();
  }

  /**
   * Applies a repair block: its entries replace whatever the log holds at their indexes, and later entries
   * are not truncated.
   */
  fill(block: B): void {
    const { firstIndex, entryCount } = block.header;
    const lastIndex = firstIndex + entryCount - 1;
    const from = this.#positionOf((piece) => piece.lastIndex >= firstIndex);
    const to = this.#positionOf((piece) => piece.firstIndex > lastIndex);
    const [lowest, highest] = [this.#pieces.at(from), to === 0 ? undefined : this.#pieces.at(to - 1)];
    const replacement: LiveBlock<B>[] = [{ block, firstIndex, lastIndex, epoch: this.#epoch }];
    // Keep the parts of existing blocks that lie outside the repaired index range. Only the first and last
    // overlapping ones, which may be the same, can extend beyond it.
    if (lowest !== undefined && lowest.firstIndex < firstIndex) {
      replacement.unshift({ ...lowest, lastIndex: firstIndex - 1 });
    }
    if (highest !== undefined && highest.lastIndex > lastIndex) {
      replacement.push({ ...highest, firstIndex: lastIndex + 1 });
    }
    this.#pieces.replace(from, to, replacement);
    if (this.#hasUncertainPieces) this.#resolveUncertainPieces();
  }

  /** Truncates the log from `index` on, and returns whether anything was removed. */
  cutFrom(index: Index): boolean {
    let hasTruncated = (this.#knownPositions.at(-1)?.index ?? 0) >= index;
    if (hasTruncated)
      this.#knownPositions = this.#knownPositions.filter((position) => position.index < index);
    for (let last = this.#pieces.at(-1); last && last.lastIndex >= index; last = this.#pieces.at(-1)) {
      hasTruncated = true;
      this.#pieces.replace(
        this.length - 1,
        this.length,
        last.firstIndex < index ? [{ ...last, lastIndex: index - 1 }] : [],
      );
    }
    return hasTruncated;
  }

  /**
   * Records, while the log is being rebuilt from its blocks in number order, that some blocks are missing at
   * the current point.
   *
   * @param end - The log's last entry after the missing blocks were written. Term 0 means that its term is
   *   unknown.
   */
  noteLostBlocks(end: LogPosition): void {
    this.#epoch += 1;
    this.#knownPositions = [];
    this.cutFrom(end.index + 1);
    this.notePosition(end);
  }

  /** Records that the log contains an entry with this index and term, even if no block provides it. */
  notePosition({ index, term }: LogPosition): void {
    if (term > 0) this.#knownPositions.push({ index, term });
    this.#resolveUncertainPieces();
  }

  /**
   * Removes a block that has become unreadable. Its entries count as missing, and the log still ends at
   * `end`.
   */
  drop(number: number, end: LogPosition): void {
    const isLast = this.#pieces.at(-1)?.block.header.number === number;
    this.#keep(({ block }) => block.header.number !== number);
    if (isLast) this.notePosition(end);
  }

  /**
   * Records that `entry` is committed. Used when the snapshot that replaced the log up to that entry is lost.
   */
  commit(entry: LogPosition): void {
    this.#committed = entry;
  }

  /**
   * Returns the part of a block that holds the entry at `index`. Returns null if there is none, or if a lost
   * block may have truncated that entry.
   */
  find(index: Index): LiveBlock<B> | null {
    let low = 0;
    let high = this.#pieces.length - 1;
    for (let middle = Math.min(this.#nextPosition, high); low <= high; middle = (low + high) >> 1) {
      const piece = this.#pieces.at(middle) as LiveBlock<B>;
      if (index < piece.firstIndex) high = middle - 1;
      else if (index > piece.lastIndex) low = middle + 1;
      else {
        this.#nextPosition = middle + 1;
        return piece.epoch === this.#epoch ? piece : null;
      }
    }
    return null;
  }

  /** Returns the term of an entry that a block provides, or null otherwise. */
  termAt(index: Index): Term | null {
    const piece = this.find(index);
    return piece === null ? null : termIn(piece, index);
  }

  /** Like `termAt`, but also covers missing entries whose term is known. */
  knownTermAt(index: Index): Term | null {
    return this.termAt(index) ?? this.#known().find((position) => position.index === index)?.term ?? null;
  }

  /** Returns the parts of blocks whose entries are certainly in the log, in index order. */
  held(): Iterable<LiveBlock<B>> {
    const current = this.#epoch;
    return this.#pieces.filter(({ epoch }) => epoch === current);
  }

  /**
   * Returns the ranges of entries missing between the compaction point and the log's last entry. Only the
   * last range can lack an anchor (the known index and term that identify its entries).
   */
  gaps({ floorIndex, lastIndex }: { readonly floorIndex: Index; readonly lastIndex: Index }): Gap[] {
    const gaps: Gap[] = [];
    const positions = new Map(this.#known().map((position) => [position.index, position]));
    let next = floorIndex + 1;
    for (const piece of this.held()) {
      if (piece.firstIndex > next) {
        const after = { index: piece.firstIndex, term: termIn(piece, piece.firstIndex) };
        const to = piece.firstIndex - 1;
        gaps.push({ from: next, to, anchor: positions.get(to) ?? after });
      }
      next = Math.max(next, piece.lastIndex + 1);
    }
    if (next <= lastIndex) gaps.push({ from: next, to: lastIndex, anchor: positions.get(lastIndex) ?? null });
    return gaps;
  }

  /**
   * Returns the term runs of the entries after `floorIndex` up to `lastIndex`, all of which must be present.
   */
  runs({ floorIndex, lastIndex }: { readonly floorIndex: Index; readonly lastIndex: Index }): TermRun[] {
    const runs: TermRun[] = [];
    for (const piece of this.held()) {
      for (const [position, run] of piece.block.header.runs.entries()) {
        const end = (piece.block.header.runs[position + 1]?.firstIndex ?? piece.lastIndex + 1) - 1;
        const firstIndex = Math.max(run.firstIndex, piece.firstIndex, floorIndex + 1);
        if (firstIndex > Math.min(end, piece.lastIndex, lastIndex)) continue;
        if (runs.at(-1)?.term !== run.term) runs.push({ term: run.term, firstIndex });
      }
    }
    return runs;
  }

  /**
   * Stops tracking the parts of blocks whose entries all lie at or below the compaction point.
   *
   * @returns the lowest block number still needed. It need not belong to the block with the lowest indexes,
   *   because a block that restored lost entries has a high number but low indexes.
   */
  dropThrough(floorIndex: Index, nextNumber: number): number {
    this.#keep(({ lastIndex }) => lastIndex > floorIndex);
    let lowest = nextNumber;
    for (const { block } of this.#pieces) lowest = Math.min(lowest, block.header.number);
    return lowest;
  }

  clear(): void {
    this.#pieces = new PackedList(this.#format);
    this.#knownPositions = [];
    this.#committed = null;
    this.#hasUncertainPieces = false;
  }

  /**
   * Returns the index and term, in order, of the entries that are known to be in the log even if no block
   * holds them.
   */
  #known(): LogPosition[] {
    const committed = this.#committed;
    if (committed === null) return [...this.#knownPositions];
    const isBefore = ({ index }: LogPosition): boolean => index < committed.index;
    const isAfter = ({ index }: LogPosition): boolean => index > committed.index;
    return [...this.#knownPositions.filter(isBefore), committed, ...this.#knownPositions.filter(isAfter)];
  }

  /** Returns the position of the first piece that satisfies `predicate`, or the number of pieces if none does. */
  #positionOf(predicate: (piece: LiveBlock<B>) => boolean): number {
    let position = 0;
    while (position < this.length && !predicate(this.#pieces.at(position) as LiveBlock<B>)) position += 1;
    return position;
  }

  #keep(isKept: (piece: LiveBlock<B>) => boolean): void {
    this.#pieces = new PackedList(this.#format, this.#pieces.filter(isKept));
  }

  /**
   * Decides which of the entries that lost blocks may have truncated are still in the log, working from the
   * highest index down. An entry is confirmed if it has the term of the next known entry above it. That also
   * confirms all lower entries of its epoch (the stretch between two losses of blocks).
   */
  #resolveUncertainPieces(): void {
    if (this.#epoch === 0) return;
    const confirmedEpochs = new Set([this.#epoch]);
    const positions = this.#known();
    const settled: LiveBlock<B>[] = [];
    let above: Term | null = null;
    this.#hasUncertainPieces = false;
    this.#isUnanchored = false;
    for (const piece of [...this.#pieces].reverse()) {
      while ((positions.at(-1)?.index ?? 0) >= piece.lastIndex) above = positions.pop()?.term ?? above;
      const upTo: Index | null = confirmedEpochs.has(piece.epoch)
        ? piece.lastIndex
        : lastOfTerm(piece, above);
      if (upTo === null || upTo < piece.lastIndex) {
        settled.push(upTo === null ? piece : { ...piece, firstIndex: upTo + 1 });
        this.#hasUncertainPieces = true;
        if (above === null) this.#isUnanchored = true;
      }
      if (upTo === null) continue;
      confirmedEpochs.add(piece.epoch);
      settled.push({ ...piece, lastIndex: upTo, epoch: this.#epoch });
      above = termIn(piece, piece.firstIndex);
    }
    this.#pieces = new PackedList(this.#format, settled.reverse());
  }
}

function termIn(piece: LiveBlock<{ readonly header: ReplayedHeader }>, index: Index): Term {
  let term: Term = 0;
  for (const run of piece.block.header.runs) if (run.firstIndex <= index) term = run.term;
  return term;
}

function lastOfTerm(piece: LiveBlock<{ readonly header: ReplayedHeader }>, term: Term | null): Index | null {
  const { runs } = piece.block.header;
  const position = runs.findIndex((run) => run.term === term);
  const run = runs[position];
  if (run === undefined) return null;
  const end = Math.min((runs[position + 1]?.firstIndex ?? piece.lastIndex + 1) - 1, piece.lastIndex);
  return end >= Math.max(run.firstIndex, piece.firstIndex) ? end : null;
}
