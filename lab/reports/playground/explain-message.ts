import type { NodeId } from '../../../src/raft/identity.ts';
import type { Envelope, Message, RequestPreVote, RequestVote } from '../../../src/raft/message.ts';
import { detail, type Explanation, routine } from './explanation.ts';
import type { StateBefore, Step } from './step.ts';

/**
 * Explains to the playground user how a replica handled a received message. Used when the message did not
 * change the replica's role or commit an entry.
 */
export function explainMessage({ from, message }: Envelope, step: Step): Explanation {
  const receiver = step.replica ?? '';
  const response = responseTo(from.id, step);
  switch (message.kind) {
    case 'RequestPreVote':
      return response?.kind === 'PreVoteResponse' && response.granted
        ? detail(
            `${receiver} grants a pre-vote to ${from.id}`,
            `It has no contact with a leader either, and ${logIsUpToDate(from.id)}`,
          )
        : detail(
            `${receiver} refuses a pre-vote to ${from.id}`,
            voteRefusalReason(receiver, from.id, message, step.before),
          );
    case 'RequestVote':
      return response?.kind === 'VoteResponse' && response.granted
        ? detail(
            `${receiver} votes for ${from.id} in term ${message.term}`,
            `It has not voted in this term, and ${logIsUpToDate(from.id)}`,
          )
        : detail(
            `${receiver} does not vote for ${from.id}`,
            voteRefusalReason(receiver, from.id, message, step.before),
          );
    case 'PreVoteResponse':
    case 'VoteResponse':
      return detail(
        `${receiver} receives ${message.granted ? 'a yes' : 'a no'} from ${from.id}`,
        'A candidate needs votes from a majority (paper 5.2)',
      );
    case 'AppendEntries': {
      const last = message.entries.at(-1);
      if (response?.kind === 'AppendEntriesResponse' && !response.accepted) {
        return response.term > message.term
          ? detail(
              `${receiver} refuses entries of term ${message.term}`,
              `It is already in term ${response.term} (paper 5.1)`,
            )
          : detail(
              `${receiver} refuses the entries because its log lacks the preceding entry`,
              `${from.id} goes back in its log until the two logs match (paper 5.3)`,
            );
      }
      return last === undefined
        ? routine(`${receiver} confirms that its log matches that of ${from.id}`)
        : detail(
            `${receiver} stores entry ${last.index}`,
            "Its log matches the leader's up to that entry (paper 5.3)",
          );
    }
    case 'AppendEntriesResponse':
      if (!message.accepted) {
        const rule = 'The leader then sends the entries after that point (paper 5.3)';
        return detail(`${receiver} goes back to find where the log of ${from.id} matches its own`, rule);
      }
      return message.matchIndex < message.verifiedIndex
        ? routine(
            `${receiver} learns that ${from.id} is still writing entry ${message.verifiedIndex}`,
            'An entry counts towards the majority only once it is durable',
          )
        : detail(`${receiver} learns that ${from.id} has stored entry ${message.matchIndex}`);
    case 'Heartbeat':
      return routine(
        `${receiver} receives a heartbeat from ${from.id}`,
        'A heartbeat resets the election timer (paper 5.2)',
      );
    case 'HeartbeatResponse':
      return routine(
        `${receiver} receives a heartbeat response from ${from.id}`,
        'A leader steps down if a majority stops responding (dissertation 6.2)',
      );
    default:
      return detail(`${receiver} receives ${message.kind} from ${from.id}`);
  }
}

function responseTo(sender: NodeId, { effects }: Step): Message | undefined {
  for (const effect of effects) {
    if (effect.kind === 'send' && effect.envelope.to.id === sender) return effect.envelope.message;
  }
  return undefined;
}

function logIsUpToDate(candidate: NodeId): string {
  return `the log of ${candidate} is at least as up to date as its own (paper 5.4.1)`;
}

/**
 * Explains why a replica refused its vote. The conditions are checked in the same order as in the Raft core,
 * so that the reason shown is the one that applied.
 */
function voteRefusalReason(
  receiver: NodeId,
  candidate: NodeId,
  request: RequestPreVote | RequestVote,
  state: StateBefore | null,
): string | null {
  if (state === null) return null;
  if (request.term < state.term || (request.kind === 'RequestPreVote' && request.term === state.term)) {
    return `It is already in term ${state.term} (paper 5.1)`;
  }
  if (state.inVoteHoldOff)
    return 'It has just started, and a read lease may still depend on it not voting (dissertation 6.4.1)';
  if (state.hasRecentLeader)
    return 'It had contact with a leader within the election timeout (dissertation 4.2.3)';
  const hasVoted = request.term === state.term && state.votedFor !== null && state.votedFor !== candidate;
  if (hasVoted)
    return `It has voted for ${state.votedFor === receiver ? 'itself' : state.votedFor} in this term (paper 5.2)`;
  return `Its own log is more up to date than that of ${candidate} (paper 5.4.1)`;
}
