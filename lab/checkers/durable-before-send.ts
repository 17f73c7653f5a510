import type { MemberId, NodeId } from '../../src/raft/identity.ts';
import { sameMember } from '../../src/raft/identity.ts';
import type { Index, Term } from '../../src/raft/log/entry.ts';
import type { Envelope } from '../../src/raft/message.ts';
import { BookedChecker } from './booked-checker.ts';
import { type Checker, endsProcess, type Violation, type WorldObservation } from './checker.ts';
import type { ReplicaBook } from './replica-book.ts';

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
export class DurableBeforeSend extends BookedChecker implements Checker {
  readonly name = 'durable-before-send';
  readonly property =
    'Votes and acknowledgements are durable before they are sent to another replica (paper, figure 2).';
  readonly watches = ['opened', 'sent', 'step'] as const;
  readonly #leading = new Map<NodeId, Term>();

  observe(world: WorldObservation): Violation | null {
    const { replica, atMs } = world;
    if (world.kind !== 'replica') {
      if (endsProcess(world)) this.#leading.delete(replica);
      return null;
    }
    const { observation } = world;
    switch (observation.kind) {
      case 'opened':
        this.#leading.delete(replica);
        return null;
      case 'step': {
        const { role, hardState } = observation.state;
        if (role === 'leader') this.#leading.set(replica, hardState.term);
        else this.#leading.delete(replica);
        return null;
      }
      case 'sent': {
        const sentence = this.#checkSent(replica, observation.envelope);
        return sentence === null ? null : { checker: this.name, sentence, atMs };
      }
      default:
        return null;
    }
  }

  finish(): Violation | null {
    return null;
  }

  #checkSent(replica: NodeId, { from, to, message }: Envelope): string | null {
    const book = this.books.of(replica);
    if (!book) return `${replica} sent ${message.kind} before it opened its storage`;
    switch (message.kind) {
      case 'RequestVote':
        return checkVote(book, from, message.term, () => `${replica} asked ${to.id} for its vote`);
      case 'AppendEntries':
      case 'Heartbeat':
        return checkVote(book, from, message.term, () => `${replica} sent a message as leader to ${to.id}`);
      case 'VoteResponse': {
        if (!message.granted) return null;
        const candidate = { id: to.id, incarnation: to.incarnation ?? '' };
        return checkVote(book, candidate, message.term, () => `${replica} granted ${to.id} its vote`);
      }
      case 'AppendEntriesResponse':
        return message.accepted ? this.#checkMatch(replica, book, to, message) : null;
      case 'HeartbeatResponse':
        return this.#checkMatch(replica, book, to, message);
      default:
        return null;
    }
  }

  #checkMatch(
    replica: NodeId,
    book: ReplicaBook,
    to: Envelope['to'],
    { kind, term, matchIndex }: { kind: string; term: Term; matchIndex: Index },
  ): string | null {
    if (matchIndex === 0) return null;
    // Build the text lazily, because almost every message passes the check.
    const said = (): string =>
      `${replica} reported to ${to.id} in ${kind} of term ${term} that it holds up to entry ${matchIndex}`;
    if (book.persistedHardState.term < term) {
      return `${said()}, but only term ${book.persistedHardState.term} was durable`;
    }
    if (matchIndex > book.durableEnd) return `${said()}, but only entry ${book.durableEnd} was durable`;
    const heldTerm = book.durableTermAt(matchIndex);
    const leaderBook = this.books
      .ofMember({ id: to.id, incarnation: to.incarnation ?? '' })
      .find(({ machine }) => this.#leading.get(machine) === term);
    if (!leaderBook || heldTerm === null || matchIndex < leaderBook.issued.floorIndex) return null;
    const leaderTerm = leaderBook.issued.termAt(matchIndex);
    if (leaderTerm === heldTerm) return null;
    const leaders =
      leaderTerm === null
        ? `the log of ${to.id} ends at ${leaderBook.issued.lastIndex}`
        : `the entry of ${to.id} has term ${leaderTerm}`;
    return `${said()}, but its entry at that index has term ${heldTerm}, and ${leaders}`;
  }
}

function checkVote(book: ReplicaBook, candidate: MemberId, term: Term, did: () => string): string | null {
  const vote = book.persistedVotes.get(term);
  if (vote && sameMember(vote, candidate)) return null;
  const durable = book.persistedVotes.has(term)
    ? `its durable vote in that term was ${vote ? `for ${vote.id}` : 'empty'}`
    : `only term ${book.persistedHardState.term} was durable`;
  return `${did()} in term ${term}, but ${durable}`;
}
