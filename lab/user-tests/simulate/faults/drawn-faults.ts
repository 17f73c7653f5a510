/** The kinds of random fault of a script's run. Each numbers its own draws. */
const SOURCES = ['aimed', 'timed', 'lost-answer', 'late-answer', 'late-value'] as const;
export type Source = (typeof SOURCES)[number];

/**
 * Gives each random fault of a run an id, so that shrinking and `replay` can leave some out. A fault that is left out is drawn
 * all the same, so it does not shift the others.
 */
export class DrawnFaults {
  /** The ids of the faults that have begun, in their order. */
  readonly begun: number[] = [];
  readonly #kept: ReadonlySet<number> | null;

  /** @param kept - The ids of the faults that may occur, or null for all. */
  constructor(kept: readonly number[] | null) {
    this.#kept = kept && new Set(kept);
  }

  allows(source: Source, number: number): boolean {
    return this.#kept?.has(idOf(source, number)) ?? true;
  }

  onBegun(source: Source, number: number): void {
    this.begun.push(idOf(source, number));
  }

  /** Returns whether a fault that is due at once may occur, and records it if so. */
  begin(source: Source, number: number): boolean {
    if (!this.allows(source, number)) return false;
    this.onBegun(source, number);
    return true;
  }
}

export const sourceOf = (id: number): Source => SOURCES[id % SOURCES.length] as Source;

export const idOf = (source: Source, number: number): number =>
  number * SOURCES.length + SOURCES.indexOf(source);
