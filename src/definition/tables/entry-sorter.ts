import type { Encoded } from './row-writer.ts';

/** Sorting this many entries takes about a millisecond. */
const RUN_LENGTH = 2048;

/** Entries in ascending order, and the position of the first that has not been taken. Flat arrays keep it small. */
interface Run {
  readonly entries: readonly string[];
  readonly rows: readonly Encoded[];
  readonly keyLengths: Uint16Array;
  at: number;
}

export interface SortedEntry {
  readonly entry: string;
  readonly row: Encoded;
  /** The length of the row's own key, with which the entry ends. */
  readonly keyLength: number;
}

/**
 * Sorts the entries of an index in steps of bounded work: it sorts runs as they fill, and merges them as they are taken. A large
 * tree takes entries in order several times faster, because its searches then stay in the processor's cache. Each entry takes 18
 * bytes here, which is less than its place in the tree.
 */
export class EntrySorter {
  #unsorted: SortedEntry[] = [];
  /** A binary heap, by the first entry of each run. */
  readonly #runs: Run[] = [];

  add(entry: SortedEntry): void {
    if (this.#unsorted.push(entry) === RUN_LENGTH) this.#endRun();
  }

  /** Removes and returns the lowest entry. */
  take(): SortedEntry | undefined {
    if (this.#unsorted.length > 0) this.#endRun();
    const runs = this.#runs;
    const run = runs[0];
    if (run === undefined) return undefined;
    const { entries, rows, keyLengths, at } = run;
    run.at += 1;
    const next = run.at < entries.length ? run : (runs.pop() as Run);
    if (runs.length > 0) this.#sink(next);
    return { entry: entries[at] as string, row: rows[at] as Encoded, keyLength: keyLengths[at] as number };
  }

  #endRun(): void {
    const sorted = this.#unsorted.sort((a, b) => (a.entry < b.entry ? -1 : 1));
    this.#unsorted = [];
    const keyLengths = new Uint16Array(sorted.map(({ keyLength }) => keyLength));
    this.#raise({
      entries: sorted.map(({ entry }) => entry),
      rows: sorted.map(({ row }) => row),
      keyLengths,
      at: 0,
    });
  }

  /** Adds a run to the heap. */
  #raise(run: Run): void {
    const runs = this.#runs;
    let at = runs.length;
    for (; at > 0 && precedes(run, runs[(at - 1) >> 1]); at = (at - 1) >> 1)
      runs[at] = runs[(at - 1) >> 1] as Run;
    runs[at] = run;
  }

  /** Puts a run in the place of the heap's first. */
  #sink(run: Run): void {
    const runs = this.#runs;
    let at = 0;
    for (let child = 1; child < runs.length; child = 2 * at + 1) {
      if (!precedes(runs[child] as Run, runs[child + 1])) child += 1;
      if (precedes(run, runs[child])) break;
      runs[at] = runs[child] as Run;
      at = child;
    }
    runs[at] = run;
  }
}

function precedes(run: Run, other: Run | undefined): boolean {
  return other === undefined || (run.entries[run.at] as string) < (other.entries[other.at] as string);
}
