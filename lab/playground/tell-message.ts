import type { NodeId } from '../../src/raft/identity.ts';
import type { Envelope, Message, RequestPreVote, RequestVote } from '../../src/raft/message.ts';
import type { Before, Step } from './step.ts';
import { detail, routine, type Told } from './told.ts';

/** Explains a received message that did not change a role or commit an entry. */
export function tellMessage({ from, message }: Envelope, step: Step): Told {
  const me = step.replica ?? '';
  const answer = answerTo(from.id, step);
  switch (message.kind) {
    case 'RequestPreVote':
      return answer?.kind === 'PreVoteResponse' && answer.granted
        ? detail(
            `${me} grants a pre-vote to ${from.id}`,
            `It has no contact with a leader either, and ${holdsEnough(from.id)}`,
          )
        : detail(`${me} refuses a pre-vote to ${from.id}`, whyNot(me, from.id, message, step.before));
    case 'RequestVote':
      return answer?.kind === 'VoteResponse' && answer.granted
        ? detail(
            `${me} votes for ${from.id} in term ${message.term}`,
            `It has not voted in this term, and ${holdsEnough(from.id)}`,
          )
        : detail(`${me} does not vote for ${from.id}`, whyNot(me, from.id, message, step.before));
    case 'PreVoteResponse':
    case 'VoteResponse':
      return detail(
        `${me} receives ${message.granted ? 'a yes' : 'a no'} from ${from.id}`,
        'A candidate needs votes from a majority (paper 5.2)',
      );
    case 'AppendEntries': {
      const last = message.entries.at(-1);
      if (answer?.kind === 'AppendEntriesResponse' && !answer.accepted) {
        return answer.term > message.term
          ? detail(
              `${me} refuses entries of term ${message.term}`,
              `It is already in term ${answer.term} (paper 5.1)`,
            )
          : detail(
              `${me} refuses the entries because its log lacks the preceding entry`,
              `${from.id} goes back in its log until the two logs match (paper 5.3)`,
            );
      }
      return last === undefined
        ? routine(`${me} confirms that its log matches that of ${from.id}`)
        : detail(
            `${me} stores entry ${last.index}`,
            "Its log matches the leader's up to that entry (paper 5.3)",
          );
    }
    case 'AppendEntriesResponse':
      if (!message.accepted) {
        const rule = 'The leader then sends the entries after that point (paper 5.3)';
        return detail(`${me} goes back to find where the log of ${from.id} matches its own`, rule);
      }
      return message.matchIndex < message.verifiedIndex
        ? routine(
            `${me} learns that ${from.id} is still writing entry ${message.verifiedIndex}`,
            'An entry counts towards the majority only once it is durable',
          )
        : detail(`${me} learns that ${from.id} has stored entry ${message.matchIndex}`);
    case 'Heartbeat':
      return routine(
        `${me} receives a heartbeat from ${from.id}`,
        'A heartbeat resets the election timer (paper 5.2)',
      );
    case 'HeartbeatResponse':
      return routine(
        `${me} receives a heartbeat response from ${from.id}`,
        'A leader steps down if a majority stops responding (dissertation 6.2)',
      );
    default:
      return detail(`${me} receives ${message.kind} from ${from.id}`);
  }
}

function answerTo(asker: NodeId, { effects }: Step): Message | undefined {
  for (const effect of effects) {
    if (effect.kind === 'send' && effect.envelope.to.id === asker) return effect.envelope.message;
  }
  return undefined;
}

function holdsEnough(candidate: NodeId): string {
  return `the log of ${candidate} is at least as up to date as its own (paper 5.4.1)`;
}

/** Explains why a vote was refused. The conditions are checked in the same order as in the core. */
function whyNot(
  me: NodeId,
  candidate: NodeId,
  asked: RequestPreVote | RequestVote,
  stood: Before | null,
): string | null {
  if (stood === null) return null;
  if (asked.term < stood.term || (asked.kind === 'RequestPreVote' && asked.term === stood.term)) {
    return `It is already in term ${stood.term} (paper 5.1)`;
  }
  if (stood.isSilent)
    return "It has just started, and a leader's lease may still depend on it not voting (dissertation 6.4.1)";
  if (stood.hearsLeader)
    return 'It had contact with a leader within the election timeout (dissertation 4.2.3)';
  const hasVoted = asked.term === stood.term && stood.votedFor !== null && stood.votedFor !== candidate;
  if (hasVoted)
    return `It has voted for ${stood.votedFor === me ? 'itself' : stood.votedFor} in this term (paper 5.2)`;
  return `Its own log is more up to date than that of ${candidate} (paper 5.4.1)`;
}
