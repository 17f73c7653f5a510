import type { CommandProposal } from '../../raft/log/proposal.ts';
import type {
  ProposalsAppended,
  ProposalsRefused,
  ProposeRefusal,
  ProposeRequest,
} from '../../raft/message.ts';
import { MalformedFrame } from '../errors.ts';
import { type EntriesBounds, readEntries, writeEntries } from './entries.ts';
import type { HeaderReader } from './header-reader.ts';
import type { HeaderWriter } from './header-writer.ts';

/**
 * Encodes the messages that forward proposals to the leader. Each function handles the fields that follow the
 * message kind.
 */

/**
 * Writes the proposals that a follower forwards to the leader. They reuse the wire format of log entries,
 * with placeholder indexes starting at 1.
 *
 * @returns the payloads, in order.
 */
export function writeProposeRequest(
  { requestId, leaderTerm: term, proposals }: ProposeRequest,
  writer: HeaderWriter,
): Uint8Array[] {
  writer.requestId(requestId).integer('leaderTerm', term, 1);
  const entries = proposals.map(({ kind, payload }, position) => ({
    kind,
    payload,
    index: position + 1,
    term,
  }));
  return writeEntries(entries, boundsIn(term), writer);
}

/**
 * Reads a message that forwards proposals to the leader: the header fields after the message kind, then the
 * payloads.
 *
 * @throws MalformedFrame
 */
export function readProposeRequest(reader: HeaderReader, bytes: Uint8Array): ProposeRequest {
  const requestId = reader.requestId();
  const leaderTerm = reader.integer('leaderTerm', 1);
  const proposals = readEntries(boundsIn(leaderTerm), reader, bytes).map((entry): CommandProposal => {
    if (entry.kind === 'command' || entry.kind === 'session') {
      return { kind: entry.kind, payload: entry.payload };
    }
    throw new MalformedFrame(`a ${entry.kind} entry cannot be proposed`);
  });
  return { kind: 'ProposeRequest', requestId, leaderTerm, proposals };
}

export function writeProposalsAppended({ requestId, first }: ProposalsAppended, writer: HeaderWriter): void {
  writer.requestId(requestId).integer('first index', first.index, 1).integer('first term', first.term, 1);
}

export function readProposalsAppended(reader: HeaderReader): ProposalsAppended {
  return {
    kind: 'ProposeAnswer',
    requestId: reader.requestId(),
    accepted: true,
    first: { index: reader.integer('first index', 1), term: reader.integer('first term', 1) },
  };
}

export function writeProposalsRefused({ requestId, reason }: ProposalsRefused, writer: HeaderWriter): void {
  writer.requestId(requestId).integer('reason', refusals.indexOf(reason));
}

export function readProposalsRefused(reader: HeaderReader): ProposalsRefused {
  const requestId = reader.requestId();
  const code = reader.integer('reason');
  const reason = refusals[code];
  if (reason === undefined) throw new MalformedFrame(`unknown refusal reason ${code} in a ProposeAnswer`);
  return { kind: 'ProposeAnswer', requestId, accepted: false, reason };
}

/**
 * The reasons for refusing a forwarded proposal. On the wire a reason is encoded as its index in this array,
 * so an index must never be reassigned.
 */
const refusals: readonly ProposeRefusal[] = [
  'not-leader',
  'transferring-leadership',
  'uncommitted-bytes',
  'disk-backlog',
  'disk-nearly-full',
  'not-received',
];

/**
 * Returns validation bounds for encoding forwarded proposals as log entries: the entries are numbered from 1,
 * and each must have the given term.
 */
const boundsIn = (term: number): EntriesBounds => ({ prevLogIndex: 0, prevLogTerm: term, term });
