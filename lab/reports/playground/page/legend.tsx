import type { Message } from '../../../../src/raft/message.ts';
import { MessageIcon } from './messages.tsx';

const votes: Message = {
  kind: 'RequestVote',
  term: 1,
  lastLogIndex: 0,
  lastLogTerm: 0,
  leadershipTransfer: false,
};
const entries: Message = {
  kind: 'AppendEntries',
  term: 1,
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: [{ kind: 'command', index: 1, term: 1, payload: new TextEncoder().encode('a') }],
  leaderCommit: 0,
};
const beat: Message = { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null };

/** The legend that explains the symbols for Raft messages in the playground's cluster diagram. */
export function Legend() {
  return (
    <p class="legend hint">
      <span>
        <MessageIcon message={votes} /> votes
      </span>{' '}
      <span>
        <MessageIcon message={entries} /> entries
      </span>{' '}
      <span>
        <MessageIcon message={beat} /> heartbeats
      </span>{' '}
      <span>responses are hollow</span>
    </p>
  );
}
