import type { Index } from '../../raft/log/entry.ts';

/**
 * What a replica's fingerprints are made from: the state machine's `digest()` hook, the bytes of its snapshots,
 * or nothing, if it has neither. Only fingerprints of one kind can be compared.
 */
export type FingerprintKind = 'digest' | 'snapshot' | 'none';

/** Identifies one run of a state machine, which lasts from a start or a restore until the next. */
export interface Run {
  /** Increases with every run of one member, also across restarts. */
  readonly run: number;
  readonly kind: FingerprintKind;
  /** The index of the snapshot from which the run began, or 0 if it began with the empty state. */
  readonly restoredAt: Index;
}

/** The most recent part of a replica's evidence, as it is sent to the peers. */
export interface EvidenceSummary extends Run {
  /** The summary covers the entries after `from`, up to and including `to`. */
  readonly from: Index;
  readonly to: Index;
  /** The refused commands in that range, each as its distance from the previous one or from `from`. */
  readonly refused: readonly number[];
  readonly fingerprints: readonly { readonly index: Index; readonly value: string | null }[];
}

/** The number of refusals in a summary. A replica reports after half as many, so one report may be lost. */
export const SUMMARY_REFUSALS = 512;
const SUMMARY_FINGERPRINTS = 8;
const REFUSALS_MAX = 8192;
const FINGERPRINTS_MAX = 16;

/**
 * What one run of a state machine made of the log: the commands that it refused, and fingerprints of its state
 * at some indexes. Each replica keeps its own evidence and a copy of each peer's.
 *
 * Refusals are kept for an explicit range, and never as a hash of all history. A replica that restarted or
 * installed a snapshot did not see the earlier entries, so two replicas compare only where their ranges overlap.
 */
export class Evidence implements Run {
  readonly run: number;
  readonly kind: FingerprintKind;
  readonly restoredAt: Index;
  /** The refusals are known for the entries after `from`, up to and including `to`. */
  from: Index;
  to: Index;
  /** The latest fingerprints by index. The value is null if the replica could not make one there. */
  readonly fingerprints = new Map<Index, string | null>();
  #refused: Index[] = [];

  constructor({ run, kind, restoredAt }: Run) {
    this.run = run;
    this.kind = kind;
    this.restoredAt = restoredAt;
    this.from = restoredAt;
    this.to = restoredAt;
  }

  addRefusal(index: Index): void {
    if (this.#refused.push(index) <= REFUSALS_MAX) return;
    this.from = this.#refused.splice(0, REFUSALS_MAX / 2).at(-1) ?? this.from;
  }

  /** The first fingerprint at an index is final, because a peer may have compared it already. */
  addFingerprint(index: Index, value: string | null): void {
    if (this.fingerprints.has(index)) return;
    this.fingerprints.set(index, value);
    if (this.fingerprints.size > FINGERPRINTS_MAX)
      this.fingerprints.delete(Math.min(...this.fingerprints.keys()));
  }

  /** Whether a fingerprint at `index` is too old to be in a summary, so that a peer would make its own in vain. */
  isOutdated(index: Index): boolean {
    return [...this.fingerprints.keys()].filter((later) => later > index).length >= SUMMARY_FINGERPRINTS;
  }

  summary(): EvidenceSummary {
    const { run, kind, restoredAt, to } = this;
    const from = this.#refused.at(-SUMMARY_REFUSALS - 1) ?? this.from;
    const refused = this.#refused
      .slice(-SUMMARY_REFUSALS)
      .map((index, at, all) => index - (all[at - 1] ?? from));
    const fingerprints = [...this.fingerprints]
      .slice(-SUMMARY_FINGERPRINTS)
      .map(([index, value]) => ({ index, value }));
    return { run, kind, restoredAt, from, to, refused, fingerprints };
  }

  /** Adds a summary of the same run. Summaries may be lost, repeated and reordered. */
  absorb({ from, to, refused, fingerprints }: EvidenceSummary): void {
    for (const { index, value } of fingerprints) this.addFingerprint(index, value);
    if (to <= this.to) return;
    if (from > this.to) {
      this.from = from;
      this.#refused = [];
    }
    let index = from;
    for (const distance of refused) {
      index += distance;
      if (index > this.to) this.addRefusal(index);
    }
    this.to = to;
  }

  /** Returns whether the entry was a refused command, or null if it is outside the known range. */
  wasRefused(index: Index): boolean | null {
    if (index <= this.from || index > this.to) return null;
    return this.#refused[this.#positionAfter(index - 1)] === index;
  }

  /** Returns the first index in (`from`, `to`] that only one of the two refused. Both must cover the range. */
  firstDifference(other: Evidence, from: Index, to: Index): Index | null {
    for (
      let mine = this.#positionAfter(from), theirs = other.#positionAfter(from);
      ;
      mine += 1, theirs += 1
    ) {
      const one = this.#refused[mine] ?? Number.POSITIVE_INFINITY;
      const another = other.#refused[theirs] ?? Number.POSITIVE_INFINITY;
      if (one > to && another > to) return null;
      if (one !== another) return Math.min(one, another);
    }
  }

  /** Returns whether both have the same state at `index`, or null unless both have a fingerprint to compare. */
  hasSameState(other: Evidence, index: Index): boolean | null {
    const one = this.fingerprints.get(index) ?? null;
    const another = other.fingerprints.get(index) ?? null;
    return one === null || another === null || this.kind !== other.kind ? null : one === another;
  }

  #positionAfter(index: Index): number {
    let low = 0;
    for (let high = this.#refused.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((this.#refused[middle] ?? 0) <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
