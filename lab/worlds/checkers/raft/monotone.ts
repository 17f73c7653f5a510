import type { HardState } from '../../../../src/raft/effect.ts';
import { type Incarnation, type MemberId, type NodeId, sameMember } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { StorageIdentity } from '../../../../src/storage/contract.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';

/** The state that a replica had when it was last observed, since it last opened its storage. */
interface Reached {
  term: Term;
  vote: MemberId | null;
  commitIndex: Index;
  appliedIndex: Index;
}

/**
 * The boot number (count of storage openings), term and votes that a replica has exposed to other replicas.
 * Its disk must preserve them across every restart.
 */
interface SentState {
  boot: number;
  /**
   * The highest term in which the replica sent a vote, a vote request, an acknowledgement or a message as
   * leader.
   */
  term: Term;
  readonly votes: Map<Term, MemberId>;
}

/**
 * Checks that a replica's state never regresses. Within one boot (one opening of the storage), the term,
 * commit index and applied index never decrease, and a vote does not change within its term. Across boots,
 * the boot number increases, and the replica restarts with a term no lower than, and the same vote as, those
 * it has sent to other replicas. No member votes twice in a term, even when it runs from a copied or
 * rolled-back disk.
 *
 * Does not check: state that was never sent (persisted-survives does), the state on a wiped disk, which
 * belongs to a new member, or the state on a rolled-back disk, which is an injected fault and not a bug in
 * the replica.
 */
export class Monotone implements Checker {
  readonly name = 'monotone';
  readonly property =
    'The term, the vote within a term, the commit index and the applied index never regress (paper 5.1, 5.2, 5.3).';
  readonly watches = ['opened', 'sent', 'step'] as const;
  readonly #reached = new Map<NodeId, Reached>();
  /**
   * The state that each replica has exposed in messages, by machine and then by incarnation (storage id),
   * because a wiped disk starts over as a new incarnation.
   */
  readonly #sentStates = new Map<NodeId, Map<Incarnation, SentState>>();
  /**
   * The vote of each member in each term. It is keyed by member id and incarnation rather than by machine, so
   * that a second vote from a copy of the member's disk is detected.
   */
  readonly #votes = new Map<string, Map<Term, MemberId>>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#reached, this.#sentStates, this.#votes];
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#reached.delete(replica);
    if (world.kind === 'rolled-back') this.#sentStates.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'sent') return this.#recordSent(replica, observation.envelope);
    if (observation.kind === 'step') return this.#checkStep(replica, observation.state);
    if (observation.kind !== 'opened') return null;
    const { identity, recovered, appliedIndex } = observation;
    const { term, votedFor } = recovered.hardState;
    this.#reached.set(replica, { term, vote: votedFor, commitIndex: appliedIndex, appliedIndex });
    return this.#checkOpened(replica, identity, recovered.hardState);
  }

  #checkOpened(replica: NodeId, identity: StorageIdentity, hardState: HardState): string | null {
    const sent = this.#sentStateOf(replica, identity);
    const { boot: earlierBoot } = sent;
    sent.boot = identity.boot;
    if (identity.boot <= earlierBoot) {
      return `${replica} opened its storage with boot number ${identity.boot}, which is not above its earlier boot number ${earlierBoot}`;
    }
    if (hardState.term < sent.term) {
      return `${replica} voted, led or acknowledged entries in term ${sent.term}, but restarted in term ${hardState.term}`;
    }
    const vote = sent.votes.get(hardState.term);
    if (!vote || (hardState.votedFor && sameMember(vote, hardState.votedFor))) return null;
    return `${replica} voted for ${vote.id} in term ${hardState.term}, but restarted with ${describeVote(hardState.votedFor)}`;
  }

  #recordSent(replica: NodeId, { from, to, message }: Envelope): string | null {
    switch (message.kind) {
      case 'RequestVote':
        return this.#recordVote(replica, from, from, message.term);
      case 'VoteResponse': {
        if (!message.granted || to.incarnation === null) return null;
        return this.#recordVote(replica, from, { id: to.id, incarnation: to.incarnation }, message.term);
      }
      case 'AppendEntries':
      case 'Heartbeat':
      case 'InstallSnapshot':
        this.#recordTerm(replica, from, message.term);
        return null;
      case 'AppendEntriesResponse':
        if (message.accepted && message.matchIndex > 0) this.#recordTerm(replica, from, message.term);
        return null;
      case 'HeartbeatResponse':
        if (message.matchIndex > 0) this.#recordTerm(replica, from, message.term);
        return null;
      default:
        return null;
    }
  }

  #recordVote(replica: NodeId, voter: MemberId, candidate: MemberId, term: Term): string | null {
    const vote = { id: candidate.id, incarnation: candidate.incarnation };
    const sent = this.#recordTerm(replica, voter, term);
    if (!sent.votes.has(term)) sent.votes.set(term, vote);
    const key = `${voter.id}/${voter.incarnation}`;
    const votes = this.#votes.getOrInsertComputed(key, () => new Map<Term, MemberId>());
    const earlier = votes.get(term);
    if (!earlier) votes.set(term, vote);
    if (!earlier || sameMember(earlier, candidate)) return null;
    return `${voter.id} voted twice in term ${term}: for ${earlier.id} and for ${candidate.id}`;
  }

  #recordTerm(replica: NodeId, member: MemberId, term: Term): SentState {
    const sent = this.#sentStateOf(replica, member);
    if (term > sent.term) sent.term = term;
    return sent;
  }

  #sentStateOf(replica: NodeId, { incarnation }: Pick<MemberId, 'incarnation'>): SentState {
    const byIncarnation = this.#sentStates.getOrInsertComputed(replica, () => new Map());
    return byIncarnation.getOrInsertComputed(incarnation, () => ({ boot: 0, term: 0, votes: new Map() }));
  }

  #checkStep(replica: NodeId, { hardState, commitIndex, appliedIndex }: RaftState): string | null {
    const reached = this.#reached.get(replica);
    if (!reached) return null;
    const { term, votedFor } = hardState;
    if (term < reached.term) return `${replica} went from term ${reached.term} back to term ${term}`;
    if (
      term === reached.term &&
      reached.vote &&
      !(votedFor && (votedFor === reached.vote || sameMember(votedFor, reached.vote)))
    ) {
      return `${replica} had ${describeVote(reached.vote)} in term ${term} and now has ${describeVote(votedFor)}`;
    }
    if (commitIndex < reached.commitIndex) {
      return `${replica} moved its commit index from ${reached.commitIndex} back to ${commitIndex}`;
    }
    if (appliedIndex < reached.appliedIndex) {
      return `${replica} moved its applied index from ${reached.appliedIndex} back to ${appliedIndex}`;
    }
    reached.term = term;
    reached.vote = votedFor;
    reached.commitIndex = commitIndex;
    reached.appliedIndex = appliedIndex;
    return null;
  }
}

function describeVote(member: MemberId | null): string {
  return member ? `a vote for ${member.id}` : 'no vote';
}
