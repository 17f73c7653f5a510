import { type NodeId, sameMember } from '../../../../src/raft/identity.ts';
import type { Envelope, Message } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { TrialWaits } from '../liveness/trial-waits.ts';

/** The messages that a replica has received, sent and dropped since its last step. */
interface Turn {
  readonly received: Envelope[];
  readonly sent: Envelope[];
  readonly droppedFrom: NodeId[];
  /** A replica without a cluster id uses the first messages only to learn it. */
  readonly hadClusterId: boolean;
}

/**
 * Checks that a replica acts on each Raft message in the step that follows it. Raft tolerates lost messages, so
 * a replica that ignores some would violate no other property, and would only be slower.
 *
 * Does not check: the content of responses, responses that wait for the disk, messages that the node handles
 * outside its core, or pre-vote requests to a follower that awaits the trial of a migration.
 */
export class MessagesHandled implements Checker {
  readonly name = 'messages-handled';
  readonly property =
    'A replica acts on each message at once, or reports it as dropped, and sends nothing once it has stopped (paper, figure 2).';
  readonly watches = ['opened', 'received', 'sent', 'raft-event', 'step', 'stopped'] as const;
  hasExamined = false;
  /** The turn is null after the replica has stopped. */
  readonly #turns = new Map<NodeId, Turn | null>();
  readonly #trials = new TrialWaits();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    const { kind } = observation;
    this.#trials.observe(world);
    if (
      kind === 'received' &&
      observation.envelope.message.kind === 'RequestPreVote' &&
      this.#trials.isNotified(replica)
    )
      return null;
    const turn = this.#turns.get(replica);
    if (kind === 'opened') this.#turns.set(replica, newTurn(false));
    else if (kind === 'stopped') this.#turns.set(replica, null);
    else if (turn === null && kind === 'sent')
      return `${replica} sent a ${observation.envelope.message.kind} after it had stopped`;
    else if (turn == null) return null;
    else if (kind === 'received') turn.received.push(observation.envelope);
    else if (kind === 'sent') turn.sent.push(observation.envelope);
    else if (kind === 'raft-event' && observation.event.kind === 'message-dropped')
      turn.droppedFrom.push(observation.event.from);
    else if (kind === 'step') {
      const { state } = observation;
      const hasClusterId = state.clusterId !== null;
      const isEmpty = turn.received.length + turn.sent.length + turn.droppedFrom.length === 0;
      if (isEmpty && turn.hadClusterId === hasClusterId) return null;
      this.#turns.set(replica, newTurn(hasClusterId));
      for (const envelope of turn.hadClusterId ? turn.received : []) {
        const { from, message } = envelope;
        this.hasExamined = true;
        const omission = turn.droppedFrom.includes(from.id) ? null : findOmission(envelope, turn.sent, state);
        if (omission !== null)
          return `${replica} received a ${message.kind} from ${from.id}, but ${omission}`;
      }
    }
    return null;
  }
}

const newTurn = (hadClusterId: boolean): Turn => ({ received: [], sent: [], droppedFrom: [], hadClusterId });

function findOmission(
  { from, message }: Envelope,
  sent: readonly Envelope[],
  state: RaftState,
): string | null {
  if (!('term' in message)) return null;
  const { term, votedFor } = state.hardState;
  const unless = (isExcused: boolean, response: Message['kind']): string | null =>
    isExcused || sent.some((one) => one.to.id === from.id && one.message.kind === response)
      ? null
      : `sent no ${response}`;
  if (message.kind === 'RequestPreVote') return unless(false, 'PreVoteResponse');
  if (message.kind === 'PreVoteResponse' && message.granted) return null;
  if (message.term > term) return `stayed in term ${term} instead of entering term ${message.term}`;
  // A later message of the same turn can have ended the term.
  if (message.term < term) return null;
  const isTermDurable = state.durable.hardState.term === term;
  switch (message.kind) {
    case 'TimeoutNow':
      return 'did not campaign';
    case 'RequestVote':
      return unless(
        votedFor !== null && sameMember(votedFor, from) && state.owed.vote !== null,
        'VoteResponse',
      );
    case 'Heartbeat':
      return unless(!isTermDurable || state.role !== 'follower', 'HeartbeatResponse');
    case 'ReadIndexRequest':
      return unless(
        state.role !== 'leader' || state.reads.some(({ asker }) => asker?.id === from.id),
        'ReadIndexResponse',
      );
    case 'HeartbeatResponse':
    case 'AppendEntriesResponse': {
      const progress = state.progress.find(({ member }) => sameMember(member, from));
      const isRecorded =
        !('matchIndex' in message) ||
        progress?.boot !== from.boot ||
        progress.matchIndex >= message.matchIndex;
      return isRecorded ? null : `did not record its matchIndex ${message.matchIndex}`;
    }
    default:
      return null;
  }
}
