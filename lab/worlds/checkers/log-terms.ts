import type { Index, Term, TermRun } from '../../../src/raft/log/entry.ts';
import type { LogPosition, RecoveredLog } from '../../../src/storage/contract.ts';

/**
 * The placeholder for an unrecorded term. It is used for compacted entries that become part of the log again
 * because the snapshot that covered them was lost.
 */
const UNKNOWN: Term = 0;

/**
 * The terms of one log, stored as runs of entries with the same term. Terms are enough to compare logs,
 * because (index, term) identifies an entry (Log Matching, paper 5.3). The cost of operations grows with the
 * number of terms, not the number of entries.
 */
export class LogTerms {
  floorIndex: Index;
  floorTerm: Term;
  lastIndex: Index;
  #runs: TermRun[];

  constructor(start: Pick<RecoveredLog, 'floor' | 'lastIndex' | 'runs'> = emptyLog) {
    this.floorIndex = start.floor.index;
    this.floorTerm = start.floor.term;
    this.lastIndex = start.lastIndex;
    this.#runs = start.runs.map(({ term, firstIndex }) => ({ term, firstIndex }));
  }

  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  get lastTerm(): Term {
    return this.#runs.at(-1)?.term ?? this.floorTerm;
  }

  get last(): LogPosition {
    return { index: this.lastIndex, term: this.lastTerm };
  }

  copy(): LogTerms {
    const { floorIndex, floorTerm, lastIndex } = this;
    const floor = { index: floorIndex, term: floorTerm, configuration: null };
    return new LogTerms({ floor, lastIndex, runs: this.#runs });
  }

  /**
   * Returns the term of the entry at `index`, or null if the index is outside `floorIndex` to `lastIndex`.
   */
  termAt(index: Index): Term | null {
    if (index === this.floorIndex) return this.floorTerm;
    if (index < this.floorIndex || index > this.lastIndex) return null;
    return this.#runs[this.#runOf(index)]?.term ?? null;
  }

  /** Returns whether the entry at `index` has this term, or has a term that was never recorded. */
  mayHold(index: Index, term: Term): boolean {
    const heldTerm = this.termAt(index);
    return heldTerm === term || heldTerm === UNKNOWN;
  }

  /**
   * Moves the floor (compaction point) back to an earlier position and adds the entries in between, with
   * unknown terms. Does nothing unless the position is below the current floor.
   */
  lowerFloor({ index, term }: LogPosition): void {
    if (index >= this.floorIndex) return;
    const runs: TermRun[] = [{ term: this.floorTerm, firstIndex: this.floorIndex }];
    if (this.floorIndex > index + 1) runs.unshift({ term: UNKNOWN, firstIndex: index + 1 });
    if (this.#runs[0]?.term === this.floorTerm) this.#runs.shift();
    this.#runs.unshift(...runs);
    this.floorIndex = index;
    this.floorTerm = term;
  }

  /** Removes the entry at `from` and all later entries. */
  truncate(from: Index): void {
    if (from > this.lastIndex) return;
    this.lastIndex = Math.max(from - 1, this.floorIndex);
    while ((this.#runs.at(-1)?.firstIndex ?? 0) > this.lastIndex) this.#runs.pop();
  }

  /**
   * Moves the floor (compaction point) forward to this entry, as installing a snapshot does (paper, section
   * 7). If the log holds the entry, the entries after it are kept. If the log has a different entry at that
   * index or ends earlier, all entries are discarded.
   */
  raiseFloor(index: Index, term: Term): void {
    if (index < this.floorIndex) return;
    if (this.mayHold(index, term)) {
      const at = this.#runOf(index + 1);
      const run = this.#runs[at];
      this.#runs.splice(0, at);
      if (run && run.firstIndex <= index) this.#runs[0] = { term: run.term, firstIndex: index + 1 };
      if (index === this.lastIndex) this.#runs = [];
    } else {
      this.lastIndex = index;
      this.#runs = [];
    }
    this.floorIndex = index;
    this.floorTerm = term;
  }

  /** Appends one entry with this term. */
  append(term: Term): void {
    this.lastIndex += 1;
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ term, firstIndex: this.lastIndex });
  }

  /**
   * Returns the lowest index, above both compaction points and at most `through`, at which the two logs
   * differ. Returns null if there is none.
   */
  firstDifference(other: LogTerms, through: Index): Index | null {
    let index = Math.max(this.floorIndex, other.floorIndex) + 1;
    while (index <= through) {
      const [here, there] = [this.termAt(index), other.termAt(index)];
      if (here !== there && here !== UNKNOWN && there !== UNKNOWN) return index;
      if (here === null || there === null) return here === there ? null : index;
      index = Math.min(this.#nextChange(index), other.#nextChange(index));
    }
    return null;
  }

  /**
   * Returns the first index after `index` at which the term changes, or `lastIndex + 1` if the term stays the
   * same to the end of the log.
   */
  #nextChange(index: Index): Index {
    return this.#runs[this.#runOf(index) + 1]?.firstIndex ?? this.lastIndex + 1;
  }

  /**
   * Returns the array position of the run (consecutive entries with the same term) that contains `index`: the
   * last run that starts at or before it.
   */
  #runOf(index: Index): number {
    let low = 0;
    let high = this.#runs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#runs[middle]?.firstIndex ?? 0) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/**
 * Returns whether a log that ends at `one` is less up to date than a log that ends at `other` (paper 5.4.1).
 */
export function isLessUpToDate(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index);
}

const emptyLog = { floor: { index: 0, term: 0, configuration: null }, lastIndex: 0, runs: [] };
