import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import { COUNTER, type MirrorRecord, type Timed, type Transition } from '../records.ts';
import type { CoordinationHistory } from './coordination-history.ts';

/**
 * Checks that a mirror always shows the store at its `revision`, which never decreases, and that it lacks no write older
 * than its `staleMs`. Each `update` of the counter must add exactly 1.
 *
 * Does not check: that `staleMs` is small. Each participant waits for a write of its own before it closes a mirror.
 */
export class MirrorsEqualStore implements Checker {
  readonly name = 'mirrors-equal-store';
  readonly property =
    'Every mirror shows the store at one revision, and is no staler than it says (docs/reference/coordination.md).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;
  readonly #slowestRate: number;
  /** The contents at each revision, and the time at which a replica first reached it. */
  readonly #revisions = new Map<number, { readonly atMs: number; readonly values: Map<string, string> }>();
  readonly #shown = new Map<string, number>();
  #counter: string | undefined;

  /** @param slowestRate - The lowest rate of a participant's clock, or 0 if `staleMs` cannot be judged. */
  constructor(history: CoordinationHistory, slowestRate: number) {
    this.#history = history;
    this.#slowestRate = slowestRate;
  }

  get hasExamined(): boolean {
    return this.#history.has('mirror-read');
  }

  finish(): Finding {
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind === 'transition') return this.#apply(record);
      return record.kind === 'mirror-read' ? this.#check(record) : null;
    });
  }

  #apply({ index, revision, entries, atMs }: Timed<Transition>): string | null {
    const values = new Map(
      Object.entries(entries).map(([key, entry]) => [key, entry.replace(/@\d+( on .*)?$/, '')]),
    );
    if (!this.#revisions.has(revision)) this.#revisions.set(revision, { atMs, values });
    const [before, after] = [this.#counter, entries[COUNTER]];
    this.#counter = after;
    return after === before || Number.parseInt(after ?? '0', 10) === Number.parseInt(before ?? '0', 10) + 1
      ? null
      : `an update in entry ${index} changed ${COUNTER} from ${before} to ${after}`;
  }

  #check({ by, prefix, revision, staleMs, values, atMs }: Timed<MirrorRecord>): string | null {
    const shows = `the mirror ${by} of "${prefix}" shows ${JSON.stringify(values)} at revision ${revision}`;
    const before = this.#shown.get(by) ?? 0;
    this.#shown.set(by, revision);
    if (revision < before) return `${shows}, after it has shown revision ${before}`;
    const expected = this.#contents(prefix, revision);
    if (JSON.stringify(values) !== expected) return `${shows}, but the store had ${expected}`;
    const currentAtMs = atMs - (staleMs + ROUNDING_MS) / this.#slowestRate;
    for (let later = revision + 1; (this.#revisions.get(later)?.atMs ?? atMs) < currentAtMs; later += 1) {
      if (this.#contents(prefix, later) !== expected)
        return `${shows} and a staleness of ${Math.round(staleMs)} ms, but lacks the older revision ${later}`;
    }
    return null;
  }

  #contents(prefix: string, revision: number): string {
    return JSON.stringify(
      [...(this.#revisions.get(revision)?.values ?? [])].filter(([key]) => key.startsWith(prefix)),
    );
  }
}

/** On real processes, times come from the clocks of different processes. */
const ROUNDING_MS = 5;
