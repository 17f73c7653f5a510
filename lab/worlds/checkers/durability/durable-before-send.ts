import { type MemberId, type NodeId, sameMember } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { type ShadowState, ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks every vote and acknowledgement in a message against the writes that the sender's storage had
 * acknowledged when the message was sent:
 *
 * - A vote request, a granted vote and a leader's appends and heartbeats require the vote to be durable.
 * - A match index requires the term to be durable, and the log or a snapshot to be durable up to that index.
 *   Having been written once is not enough: no truncation issued since may reach the entry, and its term must
 *   equal that of the leader's entry at the same index.
 *
 * Refusals, pre-votes and `verifiedIndex` guarantee nothing and may be sent at any time.
 *
 * Does not check: whether acknowledged writes really are durable (persisted-survives does, after the next
 * crash), or the entry at a match index whose recipient is no longer the leader.
 */
export class DurableBeforeSend extends ShadowStateChecker implements Checker {
  readonly name = 'durable-before-send';
  readonly property =
    'Votes and acknowledgements are durable before they are sent to another replica (paper, figure 2).';
  readonly watches = ['opened', 'sent', 'step', 'stopped'] as const;
  hasExamined = false;
  readonly #leading = new Map<NodeId, Term>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return this.#leading;
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#leading.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    switch (observation.kind) {
      // A leader sends entries before it issues their write (dissertation 10.2.1), and can stop in between.
      case 'stopped':
      case 'opened':
        this.#leading.delete(replica);
        return null;
      case 'step': {
        const { role, hardState } = observation.state;
        if (role === 'leader') this.#leading.set(replica, hardState.term);
        else this.#leading.delete(replica);
        return null;
      }
      case 'sent':
        this.hasExamined = true;
        return this.#checkSent(replica, observation.envelope);
      default:
        return null;
    }
  }

  #checkSent(replica: NodeId, { from, to, message }: Envelope): string | null {
    const shadow = this.shadows.of(replica);
    if (!shadow) return `${replica} sent ${message.kind} before it opened its storage`;
    switch (message.kind) {
      case 'RequestVote':
        return checkVote(shadow, from, message.term, () => `${replica} asked ${to.id} for its vote`);
      case 'AppendEntries':
      case 'Heartbeat':
        return checkVote(shadow, from, message.term, () => `${replica} sent a message as leader to ${to.id}`);
      case 'VoteResponse': {
        if (!message.granted) return null;
        const candidate = { id: to.id, incarnation: to.incarnation ?? '' };
        return checkVote(shadow, candidate, message.term, () => `${replica} granted ${to.id} its vote`);
      }
      case 'AppendEntriesResponse':
        return message.accepted ? this.#checkMatch(replica, shadow, to, message) : null;
      case 'HeartbeatResponse':
        return this.#checkMatch(replica, shadow, to, message);
      default:
        return null;
    }
  }

  #checkMatch(
    replica: NodeId,
    shadow: ShadowState,
    to: Envelope['to'],
    { kind, term, matchIndex }: { kind: string; term: Term; matchIndex: Index },
  ): string | null {
    if (matchIndex === 0) return null;
    // Build the violation text lazily, because almost every acknowledgement is valid and needs none.
    const describeAcknowledgement = (): string =>
      `${replica} reported to ${to.id} in ${kind} of term ${term} that it holds up to entry ${matchIndex}`;
    if (shadow.persistedHardState.term < term) {
      return `${describeAcknowledgement()}, but only term ${shadow.persistedHardState.term} was durable`;
    }
    if (matchIndex > shadow.durableEnd)
      return `${describeAcknowledgement()}, but its log was durable only up to entry ${shadow.durableEnd}`;
    const heldTerm = shadow.durableTermAt(matchIndex);
    const leaderShadow = this.shadows
      .ofMember({ id: to.id, incarnation: to.incarnation ?? '' })
      .find(({ machine }) => this.#leading.get(machine) === term);
    if (!leaderShadow || heldTerm === null || matchIndex < leaderShadow.issued.floorIndex) return null;
    const leaderTerm = leaderShadow.issued.termAt(matchIndex);
    if (leaderTerm === heldTerm) return null;
    const leaderEntry =
      leaderTerm === null
        ? `the log of ${to.id} ends at ${leaderShadow.issued.lastIndex}`
        : `the entry of ${to.id} has term ${leaderTerm}`;
    return `${describeAcknowledgement()}, but its entry at that index has term ${heldTerm}, and ${leaderEntry}`;
  }
}

function checkVote(
  shadow: ShadowState,
  candidate: MemberId,
  term: Term,
  describeAction: () => string,
): string | null {
  const vote = shadow.persistedVotes.get(term);
  if (vote && sameMember(vote, candidate)) return null;
  const durable = shadow.persistedVotes.has(term)
    ? `its durable vote in that term was ${vote ? `for ${vote.id}` : 'empty'}`
    : `only term ${shadow.persistedHardState.term} was durable`;
  return `${describeAction()} in term ${term}, but ${durable}`;
}
