import type { MemberId, NodeId } from '../../../../src/raft/identity.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { LogPosition } from '../../../../src/storage/contract.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { isLessUpToDate } from '../log-terms.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks that a replica whose disk lost entries still votes according to the log that it had before. Until
 * its log is again at least as up to date, by (term, index), the replica must not campaign and must not vote
 * for a candidate whose log is behind the lost one. The checker uses its own record of the replica's writes
 * (the shadow state), so it does not rely on what the replica knows about the loss.
 *
 * Does not check: damage that has not been detected yet, or pre-votes, which are not binding.
 */
export class DamageRemembered extends ShadowStateChecker implements Checker {
  readonly name = 'damage-remembered';
  readonly property =
    'A replica that lost acknowledged entries does not campaign, and votes only for candidates at least as up to date as its lost log (paper 5.4.1).';
  readonly watches = ['received', 'sent'] as const;
  hasExamined = false;
  /** The last log position of each candidate that requested a vote, keyed by voter, candidate and term. */
  readonly #candidacies = new Map<string, LogPosition>();

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'received') this.#recordCandidate(replica, observation.envelope);
    return observation.kind === 'sent' ? this.#checkSent(replica, observation.envelope) : null;
  }

  #recordCandidate(replica: NodeId, { from, message }: Envelope): void {
    if (message.kind !== 'RequestVote' || !this.shadows.of(replica)?.lost) return;
    const last = { index: message.lastLogIndex, term: message.lastLogTerm };
    this.#candidacies.set(candidacyKey(replica, from, message.term), last);
  }

  #checkSent(replica: NodeId, { to, message }: Envelope): string | null {
    const lost = this.shadows.of(replica)?.lost;
    if (!lost) return null;
    this.hasExamined = true;
    const missing = `while it is missing entries that it held up to entry ${lost.lastIndex} of term ${lost.lastTerm}`;
    if (message.kind === 'RequestVote') return `${replica} campaigned in term ${message.term} ${missing}`;
    if (message.kind !== 'VoteResponse' || !message.granted) return null;
    const last = this.#candidacies.get(
      candidacyKey(replica, { id: to.id, incarnation: to.incarnation ?? '' }, message.term),
    );
    if (last === undefined || !isLessUpToDate(last, lost.last)) return null;
    return `${replica} voted for ${to.id}, whose log ends with entry ${last.index} of term ${last.term}, in term ${message.term} ${missing}`;
  }
}

function candidacyKey(voter: NodeId, { id, incarnation }: MemberId, term: number): string {
  return `${voter} ${id}/${incarnation} ${term}`;
}
