import type { LogFloor, WriteEffect } from '../../../../src/raft/effect.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { entryDigest } from '../entry-digest.ts';
import { LogTerms } from '../log-terms.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

interface KnownEntry {
  readonly term: Term;
  readonly previousTerm: Term;
  readonly digest: number;
  readonly firstWriter: NodeId;
  /**
   * True if a second replica has written this entry or a snapshot covers it. The checker then keeps its
   * record of the entry even if the replica that first wrote it loses it in a crash.
   */
  isKept: boolean;
}

/**
 * Checks the Log Matching property. The checker records every written entry under its (index, term), with a
 * digest of its content and the term of the preceding entry. If each (index, term) has one content and one
 * predecessor, then by induction two logs that share an entry are identical up to that entry, so entire logs
 * never need to be compared.
 *
 * An entry that its only writer lost in a crash was never part of a log, and is removed from the record. The
 * same (index, term) may then be written again, as happens when a bootstrap crashes before its first sync.
 *
 * Does not check: content that changed on disk after it was written (state-machine-safety does, when the
 * entry is applied), or entries that a snapshot replaced.
 */
export class LogMatching extends ShadowStateChecker implements Checker {
  readonly name = 'log-matching';
  readonly property =
    'Two logs that hold an entry of the same index and term are identical up to it (paper 5.3).';
  readonly watches = ['opened', 'write', 'snapshot-stored'] as const;
  /** The entries written so far, by index, with one element for each term seen at that index. */
  readonly #known: KnownEntry[][] = [];
  /**
   * The log that each machine held before its disk was wiped or rolled back by an injected fault. It is kept
   * until a storage is opened on that disk, to work out which entries were lost.
   */
  readonly #replaced = new Map<NodeId, LogTerms>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    // The first writer of an entry that is kept appears only in messages.
    const known = this.#known.map(
      (at) => new Set(at.map((one) => (one.isKept ? { ...one, firstWriter: '' } : one))),
    );
    return [known, this.#replaced];
  }

  observe(world: WorldObservation): string | null {
    if (world.kind === 'wiped' || world.kind === 'rolled-back') {
      const issued = this.shadows.of(world.replica)?.issued;
      if (issued) this.#replaced.set(world.replica, issued);
    }
    if (world.kind !== 'replica') return null;
    const { observation, replica } = world;
    if (observation.kind === 'opened') {
      const recovered = new LogTerms(observation.recovered);
      // If the recovered log is intact, remove from the checker's record the entries that only this
      // replica wrote and that it lost in the crash. If the log is damaged, keep them, because peers may hold
      // the missing entries and repair the log.
      if (observation.recovered.damage === null) this.#removeLostEntries(replica, recovered);
      this.#replaced.delete(replica);
      return this.#checkRecovered(replica, recovered);
    }
    if (observation.kind === 'write') return this.#checkWrite(replica, observation.write);
    if (observation.kind === 'snapshot-stored') {
      const covered = this.#find(observation.meta.index, observation.meta.term);
      if (covered) covered.isKept = true;
    }
    return null;
  }

  #checkWrite(replica: NodeId, { cutFrom, entries, floor }: WriteEffect): string | null {
    const log = this.shadows.of(replica)?.issued;
    if (!log) return `${replica} wrote before it opened its storage`;
    if (floor) return this.#checkFloor(replica, floor);
    let end = log.lastIndex;
    if (cutFrom !== undefined) end = Math.min(end, cutFrom - 1);
    let previousTerm = log.termAt(end) ?? 0;
    for (const entry of entries) {
      if (entry.index !== end + 1) {
        return `${replica} wrote entry ${entry.index} after the end of its log at ${end}`;
      }
      const message = this.#checkEntry(replica, entry, previousTerm);
      if (message !== null) return message;
      previousTerm = entry.term;
      end += 1;
    }
    return null;
  }

  /**
   * Checks that a new floor (compaction point) is an entry that some replica wrote. Index 0 is always valid.
   */
  #checkFloor(replica: NodeId, { index, term }: LogFloor): string | null {
    if (index === 0 || this.#find(index, term)) return null;
    return `${replica} compacted its log so that it begins after entry ${index} of term ${term}, which no replica ever wrote`;
  }

  #checkEntry(replica: NodeId, entry: Entry, previousTerm: Term): string | null {
    const { index, term } = entry;
    if (term < previousTerm) {
      return `${replica} wrote entry ${index} of term ${term} after an entry of term ${previousTerm}`;
    }
    const digest = entryDigest(entry);
    const known = this.#find(index, term);
    if (!known) {
      this.#known[index] ??= [];
      this.#known[index].push({ term, previousTerm, digest, firstWriter: replica, isKept: false });
      return null;
    }
    const both = `${replica} and ${known.firstWriter} both hold entry ${index} of term ${term}`;
    if (known.digest !== digest) return `${both}, but with different contents`;
    if (known.previousTerm !== previousTerm) {
      return `${both}, but the preceding entry ${index - 1} has term ${previousTerm} on ${replica} and term ${known.previousTerm} on ${known.firstWriter}`;
    }
    if (known.firstWriter !== replica) known.isKept = true;
    return null;
  }

  #checkRecovered(replica: NodeId, recovered: LogTerms): string | null {
    let previousTerm = recovered.floorTerm;
    for (let index = recovered.floorIndex + 1; index <= recovered.lastIndex; index += 1) {
      const term = recovered.termAt(index) ?? 0;
      const known = this.#find(index, term);
      if (known && known.previousTerm !== previousTerm) {
        return `${replica} recovered entry ${index} of term ${term} after an entry of term ${previousTerm}, but it was written after an entry of term ${known.previousTerm}`;
      }
      previousTerm = term;
    }
    return null;
  }

  /**
   * Removes from the checker's record of written entries those that this replica wrote but no longer has
   * after a restart, unless another replica or a snapshot holds them.
   */
  #removeLostEntries(replica: NodeId, recovered: LogTerms): void {
    const issued = this.#replaced.get(replica) ?? this.shadows.of(replica)?.issued;
    if (!issued) return;
    const firstLost = issued.firstDifference(recovered, issued.lastIndex);
    for (let index = firstLost ?? issued.lastIndex + 1; index <= issued.lastIndex; index += 1) {
      const term = issued.termAt(index);
      if (recovered.termAt(index) === term) continue;
      const atIndex = this.#known[index] ?? [];
      const at = atIndex.findIndex((known) => known.term === term);
      const known = atIndex[at];
      if (known && !known.isKept && known.firstWriter === replica) atIndex.splice(at, 1);
    }
  }

  #find(index: Index, term: Term): KnownEntry | null {
    return this.#known[index]?.find((known) => known.term === term) ?? null;
  }
}
