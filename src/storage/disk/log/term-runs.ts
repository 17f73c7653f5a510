import type { Entry, Index, Term, TermRun } from '../../../raft/log/entry.ts';
import type { LogPosition, RecoveredLog } from '../../contract.ts';

/**
 * The terms of a log from its floor (compaction point) to its end, without the entries. Consistency checks
 * need nothing more.
 */
export class TermRuns {
  readonly floorIndex: Index;
  readonly floorTerm: Term;
  #lastIndex: Index;
  readonly #runs: TermRun[] = [];

  constructor(floor: LogPosition) {
    this.floorIndex = floor.index;
    this.floorTerm = floor.term;
    this.#lastIndex = floor.index;
  }

  /** Creates the run-length encoded terms of a log that was recovered from disk. */
  static of(log: Pick<RecoveredLog, 'runs' | 'lastIndex'> & { readonly floor: LogPosition }): TermRuns {
    const terms = new TermRuns(log.floor);
    for (const [at, run] of log.runs.entries()) {
      const to = (log.runs[at + 1]?.firstIndex ?? log.lastIndex + 1) - 1;
      terms.appendRun(run.term, run.firstIndex, to);
    }
    return terms;
  }

  /** The index of the last entry, or `floorIndex` if the log is empty. */
  get lastIndex(): Index {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#runs.at(-1)?.term ?? this.floorTerm;
  }

  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  /**
   * Returns the term at an index, or null if the index is below the compaction point or beyond the end of the
   * log.
   */
  termAt(index: Index): Term | null {
    if (index === this.floorIndex) return this.floorTerm;
    if (index < this.floorIndex || index > this.#lastIndex) return null;
    for (let at = this.#runs.length - 1; at >= 0; at -= 1) {
      const run = this.#runs[at];
      if (run !== undefined && run.firstIndex <= index) return run.term;
    }
    return null;
  }

  /** Truncates the log from `index` on. `index` must be above the compaction point. */
  cutFrom(index: Index): void {
    if (index > this.#lastIndex) return;
    this.#lastIndex = index - 1;
    while ((this.#runs.at(-1)?.firstIndex ?? 0) >= index) this.#runs.pop();
  }

  append(entry: Entry): void {
    this.appendRun(entry.term, this.#lastIndex + 1, entry.index);
  }

  /**
   * Appends entries `from` .. `to` inclusive, all of one term. `from` must directly follow the last index.
   */
  appendRun(term: Term, from: Index, to: Index): void {
    if (this.#runs.length === 0 || this.lastTerm !== term) this.#runs.push({ term, firstIndex: from });
    this.#lastIndex = to;
  }

  /**
   * Returns a copy that is compacted up to the position `floor`. The copy is empty if the log does not have
   * that term at that index.
   */
  withFloor(floor: LogPosition): TermRuns {
    if (this.termAt(floor.index) !== floor.term) return new TermRuns(floor);
    const runs: TermRun[] = [];
    for (const [at, run] of this.#runs.entries()) {
      const to = (this.#runs[at + 1]?.firstIndex ?? this.#lastIndex + 1) - 1;
      const firstIndex = Math.max(run.firstIndex, floor.index + 1);
      if (firstIndex <= to) runs.push({ term: run.term, firstIndex });
    }
    return TermRuns.of({ floor, runs, lastIndex: this.#lastIndex });
  }
}
