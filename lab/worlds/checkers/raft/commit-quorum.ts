import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Configuration, Member } from '../../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { LogTerms } from '../log-terms.ts';
import { type ShadowState, ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks the commit rule. A replica that advances the commit index beyond the highest known committed index
 * must be a leader, and the entry at the new index must be from the leader's own term (figure 8: an entry
 * from an older term can still be overwritten, however many replicas hold it). According to the lab's shadow
 * state, a majority of the voters must hold that entry durably, and so must a majority of the outgoing voters
 * in a joint configuration. Any other replica may only mark those same entries as committed.
 *
 * Only the member identities (id and incarnation) that the leader's configuration lists as voters count;
 * learners never do. A leader can commit and switch to the next configuration within one step, so a quorum of
 * any configuration that was in force during the step is enough.
 *
 * Does not check: whether the configuration itself is correct (configuration-overlap does).
 */
export class CommitQuorum extends ShadowStateChecker implements Checker {
  readonly name = 'commit-quorum';
  readonly property =
    "An entry is committed only when a quorum holds it durably and it is from the leader's term (paper 5.3, 5.4.2).";
  readonly watches = ['opened', 'raft-event', 'stopped', 'step'] as const;
  readonly #committed = new LogTerms();
  readonly #previous = new Map<NodeId, PreviousStep>();
  /**
   * The highest commit index that a leader has emitted. On real processes, a follower can learn it, and record its
   * step, before the leader has recorded the step in which this checker judges it.
   */
  #announcedIndex: Index = 0;

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#committed, this.#previous, this.#announcedIndex];
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#previous.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    const { kind } = observation;
    if (kind === 'opened') {
      const { appliedIndex } = observation;
      this.#previous.set(replica, {
        ledTerm: null,
        commitIndex: appliedIndex,
        emittedCommitIndex: 0,
        configurationIndex: 0,
      });
      return null;
    }
    const previous = this.#previous.get(replica);
    if (kind === 'raft-event' && observation.event.kind === 'commit-advanced' && previous) {
      const { term, commitIndex } = observation.event;
      previous.emittedCommitIndex = commitIndex;
      if (term === previous.ledTerm) this.#announcedIndex = Math.max(this.#announcedIndex, commitIndex);
    }
    if (kind === 'stopped' && previous && previous.ledTerm !== null) {
      this.#acceptAsCommitted(this.shadows.of(replica), previous.emittedCommitIndex);
    }
    if (kind !== 'step') return null;
    const { state } = observation;
    const shadow = this.shadows.of(replica);
    if (!previous || !shadow) return null;
    const ledTerm = state.role === 'leader' ? state.hardState.term : null;
    let message: string | null = null;
    if (state.commitIndex > previous.commitIndex) {
      // A leader that commits and then steps down within one step is observed as a follower, so fall back to
      // the term that it led before the step.
      message = this.#checkAdvance(shadow, state, ledTerm ?? previous.ledTerm, previous);
    }
    previous.configurationIndex = state.configurations.at(-1)?.index ?? 0;
    previous.ledTerm = ledTerm;
    previous.commitIndex = state.commitIndex;
    return message;
  }

  /**
   * Records the entries up to `commitIndex` as committed without checking their quorum. This is for a leader
   * that stopped while processing an input (a step): the checker never sees its resulting state, but other
   * replicas may already have received its new commit index.
   */
  #acceptAsCommitted(shadow: ShadowState | null, commitIndex: Index): void {
    for (let index = this.#committed.lastIndex + 1; index <= commitIndex; index += 1) {
      const term = shadow?.issued.termAt(index) ?? null;
      if (term === null) return;
      this.#committed.append(term);
    }
  }

  #checkAdvance(
    shadow: ShadowState,
    state: RaftState,
    ledTerm: Term | null,
    previous: PreviousStep,
  ): string | null {
    const { commitIndex } = state;
    const term = shadow.issued.termAt(commitIndex);
    const prefix = (): string => `${shadow.identity.id} marked entry ${commitIndex}`;
    if (term === null) return `${prefix()} as committed, but its log ends at ${shadow.issued.lastIndex}`;
    const known = this.#committed.termAt(commitIndex);
    if (known !== null) {
      return known === term
        ? null
        : `${prefix()} of term ${term} as committed, but the committed entry at that index has term ${known}`;
    }
    if (ledTerm === null) {
      if (commitIndex <= this.#announcedIndex) return null;
      return `${prefix()} of term ${term} as committed, but no leader has committed beyond ${this.#committed.lastIndex}`;
    }
    if (term !== ledTerm) {
      return `${prefix()} of term ${term} as committed while it led term ${ledTerm}, by counting the replicas of an entry from an older term`;
    }
    const shortfall =
      this.#checkJointQuorum(shadow, state, previous) ??
      this.#checkQuorum(state, previous.configurationIndex, commitIndex, term);
    if (shortfall !== null) return `${prefix()} of term ${term} as committed, but ${shortfall}`;
    for (let index = this.#committed.lastIndex + 1; index <= commitIndex; index += 1) {
      this.#committed.append(shadow.issued.termAt(index) ?? term);
    }
    return null;
  }

  /**
   * Checks that a newly committed joint configuration is held by majorities of both its voter sets. This
   * needs a separate check because the leader leaves a joint configuration in the same step in which it
   * commits it. Returns a description of the missing majority, or null.
   */
  #checkJointQuorum(
    shadow: ShadowState,
    { configurations, commitIndex }: RaftState,
    previous: PreviousStep,
  ): string | null {
    const before = configurations.find(({ index }) => index === previous.configurationIndex);
    if (before === undefined || before.configuration.outgoing.length === 0) return null;
    const { configuration, index } = before;
    if (index <= previous.commitIndex || index > commitIndex) return null;
    return this.#missingMajorities(configuration, index, shadow.issued.termAt(index) ?? 0)[0] ?? null;
  }

  /**
   * Returns null if a quorum durably holds the entry, in any configuration that the leader has used since its
   * previously observed state. Otherwise describes the majority that is missing in the latest configuration.
   */
  #checkQuorum(state: RaftState, since: Index, index: Index, term: Term): string | null {
    let shortfall: string | null = 'no configuration is in force';
    for (const { configuration, index: from } of [...state.configurations].reverse()) {
      const missing = this.#missingMajorities(configuration, index, term);
      if (missing.length === 0 && configuration.voters.length > 0) return null;
      if (from === state.configurations.at(-1)?.index) shortfall = missing[0] ?? shortfall;
      if (from <= since) break;
    }
    return shortfall;
  }

  #missingMajorities({ voters, outgoing }: Configuration, index: Index, term: Term): string[] {
    const missing: string[] = [];
    for (const voterSet of [voters, outgoing]) {
      const holders = voterSet.filter((voter) => this.#holds(voter, index, term));
      if (voterSet.length === 0 || holders.length * 2 > voterSet.length) continue;
      const names = holders.map((holder) => holder.id).join(', ');
      missing.push(`of ${voterSet.length} voters ${names === '' ? 'none' : `only ${names}`} held it durably`);
    }
    return missing;
  }

  #holds(voter: Member, index: Index, term: Term): boolean {
    return this.shadows.ofMember(voter).some((shadow) => shadow.holds(index, term));
  }
}

/**
 * The state of a replica as observed after its previous step, that is, after its Raft core last processed an
 * input.
 */
interface PreviousStep {
  ledTerm: Term | null;
  commitIndex: Index;
  /**
   * The commit index from the replica's latest `commit-advanced` event. It can be ahead of `commitIndex`,
   * because the checker sees an event before it sees the state change that caused it.
   */
  emittedCommitIndex: Index;
  /** The log index of the configuration that the replica was using when its state was last observed. */
  configurationIndex: Index;
}
