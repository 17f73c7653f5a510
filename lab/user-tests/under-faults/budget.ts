// The amounts of work of `underFaults`.
import { type BudgetOptions, Budget as CommonBudget } from '../search/budget.ts';

/** The work of a default search. The README's program needs about three seconds of its main thread for it. */
const SEQUENCES = 200;
const CLUSTERS = 3;
/** A sequence of a state machine with files opens dozens of databases. */
const SEQUENCES_WITH_FILES = 12;
/** Each cluster beyond the default comes with this fraction of the default's sequences. The minimum is that fraction too. */
const SEQUENCES_SHARE = 0.25;
/** Shrinking may run this many commands. Each case counts as `CASE_COST` more than it has. */
const SHRINK_COMMANDS = 8_000;
const CASE_COST = 5;
/** A case counts as one more command for each so many bytes of its commands, results and state. */
const COMMAND_BYTES = 1_500;

/** A handler counts as always refused or skipped only after this many times the usual number of sequences. */
export const GAP_SEARCH_FACTOR = 5;

/** The fractions of `timeMs` at which the searches end. The rest is kept for shrinking. */
export const SEQUENCES_UNTIL = 0.3;
export const WALKS_UNTIL = 0.4;
export const GROWTH_UNTIL = 0.5;
export const SEARCH_UNTIL = 0.9;

/** The limits that Kontiki's own commands and tests can set, beyond the options. */
export interface Limits {
  /** Replaces the number of random sequences. The longer searches without a cluster are then left out. */
  readonly sequences?: number;
  /** Ends a search that `timeMs` bounds after this many clusters. */
  readonly clustersMax?: number;
  /** Whether further sequences then use the rest of `timeMs`. */
  readonly fillsTime?: boolean;
}

/** Decides how much one test searches and shrinks. */
export class Budget extends CommonBudget {
  /** The number of clusters. It is infinite if only the time ends the search. */
  readonly clusters: number;
  /** Whether only the random sequences run without a cluster. */
  readonly isBrief: boolean;
  /** Whether sequences use the time that the clusters have left. */
  readonly fillsTime: boolean;
  readonly #sequences: number | undefined;

  constructor(options: BudgetOptions, { sequences, clustersMax = Infinity, fillsTime = false }: Limits) {
    super(options, SHRINK_COMMANDS);
    this.clusters = options.runs ?? (this.isTimed ? clustersMax : CLUSTERS);
    this.fillsTime = fillsTime && this.isTimed;
    this.isBrief = sequences !== undefined;
    this.#sequences = sequences;
  }

  /** Returns the number of random sequences that come before the first cluster. */
  sequences(hasFiles: boolean): number {
    return this.#sequences ?? (hasFiles ? SEQUENCES_WITH_FILES : SEQUENCES);
  }

  /** Returns the number of sequences below which a test is undecided. */
  sequencesMin(hasFiles: boolean): number {
    return Math.ceil(this.sequences(hasFiles) * SEQUENCES_SHARE);
  }

  /** Returns the number of sequences that should have run once `clusters` clusters have. */
  sequencesAfter(clusters: number, hasFiles: boolean): number {
    if (clusters === 0) return 0;
    return this.sequences(hasFiles) + Math.max(0, clusters - CLUSTERS) * this.sequencesMin(hasFiles);
  }

  /** A timed search has kept a share of its time for shrinking, and ends on time. */
  override mayShrink(): boolean {
    return this.isTimed ? this.leftMs > 0 : super.mayShrink();
  }

  override spend(commands: number, bytes = 0): void {
    super.spend(commands + CASE_COST + Math.floor(bytes / COMMAND_BYTES));
  }
}
