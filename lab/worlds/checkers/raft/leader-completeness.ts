import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { LogTerms } from '../log-terms.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks that leaders hold all entries committed in earlier terms. The checker keeps one log of every entry
 * that any replica marked as committed, with the term in which that happened. It compares this log with the
 * log of each leader of a later term, once when that leader is elected and again whenever a leader of an
 * earlier term commits more entries.
 *
 * A leader whose election completes late is not required to hold entries committed in later terms.
 *
 * Does not check: whether the entries that replicas marked as committed really were committed (commit-quorum
 * does).
 */
export class LeaderCompleteness extends ShadowStateChecker implements Checker {
  readonly name = 'leader-completeness';
  readonly property =
    'An entry committed in a term is in the log of every leader of a later term (paper 5.4.3).';
  readonly watches = ['opened', 'step'] as const;
  readonly #committed = new LogTerms();
  /** The commit index reached in each term, in the order observed. */
  readonly #commitTerms: { readonly term: Term; through: Index }[] = [];
  readonly #leaders = new Map<NodeId, Term>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#committed, this.#commitTerms, this.#leaders];
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#leaders.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'opened') this.#leaders.delete(replica);
    if (observation.kind !== 'step') return null;

    const { role, hardState, commitIndex } = observation.state;
    const { term } = hardState;
    const log = this.shadows.of(replica)?.issued;
    if (!log) return null;
    let message: string | null = null;
    if (role !== 'leader') {
      this.#leaders.delete(replica);
    } else if (this.#leaders.get(replica) !== term) {
      this.#leaders.set(replica, term);
      message = this.#checkNewLeader(replica, term, log);
    }
    if (commitIndex > this.#committed.lastIndex) {
      message ??= this.#commit(log, commitIndex, term);
    }
    return message;
  }

  #checkNewLeader(leader: NodeId, term: Term, log: LogTerms): string | null {
    let through = 0;
    for (const committed of this.#commitTerms) {
      if (committed.term < term) through = Math.max(through, committed.through);
    }
    const missing = this.#differenceAtFloor(log, through) ?? this.#committed.firstDifference(log, through);
    return missing === null ? null : this.#describeMissing(leader, term, log, missing);
  }

  /**
   * Checks the compacted part of a leader's log against the committed entries, up to index `through`. Only
   * the last compacted entry (the floor) can still be compared, by its term. Returns its index if it differs
   * from the committed entry, and otherwise null.
   */
  #differenceAtFloor({ floorIndex, floorTerm }: LogTerms, through: Index): Index | null {
    if (floorIndex === 0 || floorIndex > through) return null;
    return this.#committed.termAt(floorIndex) === floorTerm ? null : floorIndex;
  }

  #commit(log: LogTerms, commitIndex: Index, term: Term): string | null {
    const from = this.#committed.lastIndex + 1;
    for (let index = from; index <= commitIndex; index += 1) {
      const entryTerm = log.termAt(index);
      if (entryTerm === null) break;
      this.#committed.append(entryTerm);
    }
    const last = this.#commitTerms.at(-1);
    if (last && last.term === term) last.through = this.#committed.lastIndex;
    else this.#commitTerms.push({ term, through: this.#committed.lastIndex });

    for (const [leader, leaderTerm] of this.#leaders) {
      if (leaderTerm <= term) continue;
      const leaderLog = this.shadows.of(leader)?.issued;
      if (!leaderLog) continue;
      for (let index = from; index <= this.#committed.lastIndex; index += 1) {
        if (index < leaderLog.floorIndex) continue;
        if (leaderLog.termAt(index) !== this.#committed.termAt(index)) {
          return this.#describeMissing(leader, leaderTerm, leaderLog, index);
        }
      }
    }
    return null;
  }

  #describeMissing(leader: NodeId, term: Term, log: LogTerms, index: Index): string {
    const committedTerm = this.#committed.termAt(index);
    const instead = log.termAt(index);
    const has =
      instead === null ? `ends at ${log.lastIndex}` : `has an entry of term ${instead} at that index`;
    return `${leader} leads term ${term} without committed entry ${index} of term ${committedTerm}: its log ${has}`;
  }
}
