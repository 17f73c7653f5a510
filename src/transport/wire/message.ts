import type { Message, ProvenFreshness, RequestPreVote } from '../../raft/message.ts';
import { MalformedFrame } from '../errors.ts';
import { readEntries, writeEntries } from './entries.ts';
import type { HeaderReader } from './header-reader.ts';
import type { HeaderWriter } from './header-writer.ts';
import {
  readBootstrapAnswer,
  readBootstrapQuery,
  readJoinAnswer,
  readJoinRequest,
  writeMembershipMessage,
} from './membership.ts';
import {
  readProposalsAppended,
  readProposalsRefused,
  readProposeRequest,
  writeProposalsAppended,
  writeProposalsRefused,
  writeProposeRequest,
} from './propose.ts';
import {
  checkRepairRequest,
  readRepairEntries,
  readRepairRefused,
  readRepairRequest,
  writeRepairEntries,
  writeRepairRefused,
  writeRepairRequest,
} from './repair.ts';
import { checkChunk, readSnapshotChunk, writeSnapshotChunk } from './snapshot.ts';

/** The wire code of each message kind. A code must never be reassigned. */
const Code = {
  RequestPreVote: 1,
  PreVoteResponse: 2,
  RequestVote: 3,
  VoteResponse: 4,
  AppendEntries: 5,
  AppendAccepted: 6,
  AppendRejected: 7,
  Heartbeat: 8,
  HeartbeatResponse: 9,
  BootstrapQuery: 10,
  BootstrapAnswer: 11,
  InstallSnapshot: 12,
  InstallSnapshotResponse: 13,
  JoinRequest: 14,
  JoinAnswer: 15,
  TimeoutNow: 16,
  ReadIndexRequest: 17,
  ReadIndexResponse: 18,
  RepairRequest: 19,
  RepairEntries: 20,
  RepairRefused: 21,
  ProposeRequest: 22,
  ProposalsAppended: 23,
  ProposalsRefused: 24,
  HostWord: 25,
} as const;

/**
 * Writes the message's code and fields to the header.
 *
 * @returns the payloads that follow the header.
 * @throws MalformedFrame if the message violates the format.
 */
export function writeMessage(message: Message, writer: HeaderWriter): readonly Uint8Array[] {
  checkMessage(message);
  switch (message.kind) {
    case 'RequestPreVote':
    case 'RequestVote':
      writeKindAndTerm(Code[message.kind], message.term, writer)
        .integer('lastLogIndex', message.lastLogIndex)
        .integer('lastLogTerm', message.lastLogTerm);
      if (message.kind === 'RequestVote') writer.flag(message.leadershipTransfer);
      return noPayloads;
    case 'PreVoteResponse':
    case 'VoteResponse':
      writer.integer('kind', Code[message.kind]).integer('term', message.term).flag(message.granted);
      return noPayloads;
    case 'AppendEntries':
      writeKindAndTerm(Code.AppendEntries, message.term, writer)
        .integer('prevLogIndex', message.prevLogIndex)
        .integer('prevLogTerm', message.prevLogTerm)
        .integer('leaderCommit', message.leaderCommit);
      return writeEntries(message.entries, message, writer);
    case 'AppendEntriesResponse':
      if (message.accepted) {
        writeKindAndTerm(Code.AppendAccepted, message.term, writer)
          .integer('matchIndex', message.matchIndex)
          .integer('verifiedIndex', message.verifiedIndex);
      } else {
        writeKindAndTerm(Code.AppendRejected, message.term, writer)
          .integer('rejectedIndex', message.rejectedIndex)
          .integer('hintIndex', message.hintIndex)
          .integer('hintTerm', message.hintTerm)
          .flag(message.incomplete ?? false);
      }
      return noPayloads;
    case 'Heartbeat':
      writeKindAndTerm(Code.Heartbeat, message.term, writer)
        .integer('round', message.round, 1)
        .integer('leaderCommit', message.leaderCommit);
      writeFreshness(message.freshness, writer);
      return noPayloads;
    case 'HeartbeatResponse':
      writeKindAndTerm(Code.HeartbeatResponse, message.term, writer)
        .integer('round', message.round)
        .integer('matchIndex', message.matchIndex)
        .integer('verifiedIndex', message.verifiedIndex)
        .duration('promiseMs', message.promiseMs)
        .duration('stamp', message.stamp)
        .flag(message.nearlyFull ?? false);
      return noPayloads;
    case 'InstallSnapshot':
      writeKindAndTerm(Code.InstallSnapshot, message.term, writer);
      return writeSnapshotChunk(message, writer);
    case 'InstallSnapshotResponse':
      writeKindAndTerm(Code.InstallSnapshotResponse, message.term, writer)
        .integer('snapshotIndex', message.snapshotIndex, 1)
        .integer('snapshotTerm', message.snapshotTerm, 1)
        .integer('offset', message.offset);
      return noPayloads;
    case 'TimeoutNow':
      writeKindAndTerm(Code.TimeoutNow, message.term, writer);
      return noPayloads;
    case 'ReadIndexRequest':
      writeKindAndTerm(Code.ReadIndexRequest, message.term, writer)
        .requestId(message.readId)
        .flag(message.lease);
      return noPayloads;
    case 'ReadIndexResponse':
      writeKindAndTerm(Code.ReadIndexResponse, message.term, writer)
        .requestId(message.readId)
        .integer('index', message.index);
      return noPayloads;
    case 'JoinRequest':
    case 'JoinAnswer':
    case 'BootstrapQuery':
    case 'BootstrapAnswer':
      writeMembershipMessage(message, writer.integer('kind', Code[message.kind]));
      return noPayloads;
    case 'RepairRequest':
      writeRepairRequest(message, writer.integer('kind', Code.RepairRequest));
      return noPayloads;
    case 'RepairAnswer':
      if (message.held) return writeRepairEntries(message, writer.integer('kind', Code.RepairEntries));
      writeRepairRefused(message, writer.integer('kind', Code.RepairRefused));
      return noPayloads;
    case 'ProposeRequest':
      return writeProposeRequest(message, writer.integer('kind', Code.ProposeRequest));
    case 'ProposeAnswer':
      if (message.accepted) {
        writeProposalsAppended(message, writer.integer('kind', Code.ProposalsAppended));
      } else writeProposalsRefused(message, writer.integer('kind', Code.ProposalsRefused));
      return noPayloads;
    case 'HostWord':
      writer.integer('kind', Code.HostWord).integer('sequence', message.sequence);
      return [message.body];
  }
}

/**
 * Reads a message from the remaining `valueCount` header values and the rest of `bytes`.
 *
 * @throws MalformedFrame
 */
export function readMessage(reader: HeaderReader, valueCount: number, bytes: Uint8Array): Message {
  const code = reader.integer('kind');
  const expected = VALUE_COUNTS[code];
  if (expected === undefined) throw new MalformedFrame(`unknown message kind ${code}`);
  if (valueCount !== expected) {
    throw new MalformedFrame(`message kind ${code} has ${valueCount} values, expected ${expected}`);
  }
  const message = readFields(code, reader, bytes);
  checkMessage(message);
  if (!WITH_PAYLOADS.includes(code) && reader.position !== bytes.length) {
    throw new MalformedFrame(`${bytes.length - reader.position} trailing bytes after a ${message.kind}`);
  }
  return message;
}

/** The number of header values for each message kind, including its code. */
const VALUE_COUNTS: Readonly<Record<number, number>> = {
  [Code.RequestPreVote]: 4,
  [Code.PreVoteResponse]: 3,
  [Code.RequestVote]: 5,
  [Code.VoteResponse]: 3,
  [Code.AppendEntries]: 7,
  [Code.AppendAccepted]: 4,
  [Code.AppendRejected]: 6,
  [Code.Heartbeat]: 7,
  [Code.HeartbeatResponse]: 8,
  [Code.BootstrapQuery]: 2,
  [Code.BootstrapAnswer]: 3,
  [Code.InstallSnapshot]: 8,
  [Code.InstallSnapshotResponse]: 5,
  [Code.JoinRequest]: 4,
  [Code.JoinAnswer]: 4,
  [Code.TimeoutNow]: 2,
  [Code.ReadIndexRequest]: 5,
  [Code.ReadIndexResponse]: 5,
  [Code.RepairRequest]: 8,
  [Code.RepairEntries]: 6,
  [Code.RepairRefused]: 4,
  [Code.ProposeRequest]: 6,
  [Code.ProposalsAppended]: 5,
  [Code.ProposalsRefused]: 4,
  [Code.HostWord]: 2,
};

const WITH_PAYLOADS: readonly number[] = [
  Code.AppendEntries,
  Code.InstallSnapshot,
  Code.RepairEntries,
  Code.ProposeRequest,
  Code.HostWord,
];

// The object literals below read their fields from the header in source order, so the order of their
// properties must match the wire format.
function readFields(code: number, reader: HeaderReader, bytes: Uint8Array): Message {
  switch (code) {
    case Code.RequestPreVote:
      return { kind: 'RequestPreVote', ...readCampaign(reader) };
    case Code.RequestVote:
      return {
        kind: 'RequestVote',
        ...readCampaign(reader),
        leadershipTransfer: reader.flag('leadershipTransfer'),
      };
    case Code.PreVoteResponse:
    case Code.VoteResponse:
      return {
        kind: code === Code.VoteResponse ? 'VoteResponse' : 'PreVoteResponse',
        term: reader.integer('term'),
        granted: reader.flag('granted'),
      };
    case Code.AppendEntries: {
      const term = reader.integer('term', 1);
      const prevLogIndex = reader.integer('prevLogIndex');
      const prevLogTerm = reader.integer('prevLogTerm');
      const leaderCommit = reader.integer('leaderCommit');
      const entries = readEntries({ term, prevLogIndex, prevLogTerm }, reader, bytes);
      return { kind: 'AppendEntries', term, prevLogIndex, prevLogTerm, entries, leaderCommit };
    }
    case Code.AppendAccepted:
      return {
        kind: 'AppendEntriesResponse',
        accepted: true,
        term: reader.integer('term', 1),
        matchIndex: reader.integer('matchIndex'),
        verifiedIndex: reader.integer('verifiedIndex'),
      };
    case Code.AppendRejected:
      return {
        kind: 'AppendEntriesResponse',
        accepted: false,
        term: reader.integer('term', 1),
        rejectedIndex: reader.integer('rejectedIndex'),
        hintIndex: reader.integer('hintIndex'),
        hintTerm: reader.integer('hintTerm'),
        ...(reader.flag('incomplete') ? { incomplete: true } : {}),
      };
    case Code.Heartbeat:
      return {
        kind: 'Heartbeat',
        term: reader.integer('term', 1),
        round: reader.integer('round', 1),
        leaderCommit: reader.integer('leaderCommit'),
        freshness: readFreshness(reader),
      };
    case Code.HeartbeatResponse:
      return {
        kind: 'HeartbeatResponse',
        term: reader.integer('term', 1),
        round: reader.integer('round'),
        matchIndex: reader.integer('matchIndex'),
        verifiedIndex: reader.integer('verifiedIndex'),
        promiseMs: reader.duration('promiseMs'),
        stamp: reader.duration('stamp'),
        ...(reader.flag('nearlyFull') ? { nearlyFull: true } : {}),
      };
    case Code.InstallSnapshot:
      return readSnapshotChunk(reader.integer('term', 1), reader, bytes);
    case Code.InstallSnapshotResponse:
      return {
        kind: 'InstallSnapshotResponse',
        term: reader.integer('term', 1),
        snapshotIndex: reader.integer('snapshotIndex', 1),
        snapshotTerm: reader.integer('snapshotTerm', 1),
        offset: reader.integer('offset'),
      };
    case Code.TimeoutNow:
      return { kind: 'TimeoutNow', term: reader.integer('term', 1) };
    case Code.ReadIndexRequest:
      return {
        kind: 'ReadIndexRequest',
        term: reader.integer('term', 1),
        readId: reader.requestId(),
        lease: reader.flag('lease'),
      };
    case Code.ReadIndexResponse:
      return {
        kind: 'ReadIndexResponse',
        term: reader.integer('term', 1),
        readId: reader.requestId(),
        index: reader.integer('index'),
      };
    case Code.JoinRequest:
      return readJoinRequest(reader);
    case Code.JoinAnswer:
      return readJoinAnswer(reader);
    case Code.BootstrapQuery:
      return readBootstrapQuery(reader);
    case Code.BootstrapAnswer:
      return readBootstrapAnswer(reader);
    case Code.RepairRequest:
      return readRepairRequest(reader);
    case Code.RepairEntries:
      return readRepairEntries(reader, bytes);
    case Code.RepairRefused:
      return readRepairRefused(reader);
    case Code.ProposeRequest:
      return readProposeRequest(reader, bytes);
    case Code.ProposalsAppended:
      return readProposalsAppended(reader);
    case Code.ProposalsRefused:
      return readProposalsRefused(reader);
    case Code.HostWord:
      return {
        kind: 'HostWord',
        sequence: reader.integer('sequence'),
        body: bytes.subarray(reader.position),
      };
    default:
      throw new MalformedFrame(`unknown message kind ${code}`);
  }
}

function writeKindAndTerm(code: number, term: number, writer: HeaderWriter): HeaderWriter {
  return writer.integer('kind', code).integer('term', term, 1);
}

function readCampaign(reader: HeaderReader): Pick<RequestPreVote, 'term' | 'lastLogIndex' | 'lastLogTerm'> {
  return {
    term: reader.integer('term', 1),
    lastLogIndex: reader.integer('lastLogIndex'),
    lastLogTerm: reader.integer('lastLogTerm'),
  };
}

/**
 * Writes the data with which a follower bounds the staleness of its local reads. Null is encoded as a `boot`
 * of 0, since a replica's boot numbers (the count of its starts) begin at 1.
 */
function writeFreshness(freshness: ProvenFreshness | null, writer: HeaderWriter): void {
  const { boot, stamp, index } = freshness ?? { boot: 0, stamp: 0, index: 0 };
  writer
    .integer('boot', boot, freshness === null ? 0 : 1)
    .duration('stamp', stamp)
    .integer('index', index);
}

function readFreshness(reader: HeaderReader): ProvenFreshness | null {
  const freshness = {
    boot: reader.integer('boot'),
    stamp: reader.duration('stamp'),
    index: reader.integer('index'),
  };
  if (freshness.boot > 0) return freshness;
  if (freshness.stamp > 0 || freshness.index > 0)
    throw new MalformedFrame('a freshness proof with boot number 0 has a non-zero stamp or index');
  return null;
}

/**
 * Checks that a message's fields are consistent with each other, using only rules that hold for every correct
 * sender, whatever its state.
 */
function checkMessage(message: Message): void {
  switch (message.kind) {
    case 'RequestPreVote':
    case 'RequestVote':
      checkPosition('lastLog', message.lastLogIndex, message.lastLogTerm, message.term);
      return;
    case 'AppendEntries':
      checkPosition('prevLog', message.prevLogIndex, message.prevLogTerm, message.term);
      return;
    case 'AppendEntriesResponse':
      if (message.accepted) checkMatch(message);
      return;
    case 'HeartbeatResponse':
      checkMatch(message);
      return;
    case 'InstallSnapshot':
      checkChunk(message);
      return;
    case 'InstallSnapshotResponse':
      checkTermOf('snapshot', message.snapshotTerm, message.term);
      return;
    case 'RepairRequest':
      checkRepairRequest(message);
      return;
    default:
      return;
  }
}

/** Checks a log position: only index 0 has term 0, and no entry has a term higher than the sender's. */
function checkPosition(label: string, index: number, logTerm: number, term: number): void {
  if ((index === 0) !== (logTerm === 0)) {
    throw new MalformedFrame(
      `${label}Index ${index} and ${label}Term ${logTerm} must be both zero or both positive`,
    );
  }
  checkTermOf(label, logTerm, term);
}

function checkTermOf(label: string, logTerm: number, term: number): void {
  if (logTerm > term) throw new MalformedFrame(`${label}Term ${logTerm} is greater than term ${term}`);
}

/** A follower cannot acknowledge entries beyond those that it has verified against the leader's log. */
function checkMatch(response: { readonly matchIndex: number; readonly verifiedIndex: number }): void {
  if (response.matchIndex > response.verifiedIndex) {
    throw new MalformedFrame(
      `matchIndex ${response.matchIndex} is greater than verifiedIndex ${response.verifiedIndex}`,
    );
  }
}

const noPayloads: readonly Uint8Array[] = [];
