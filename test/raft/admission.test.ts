import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { DropReason } from '../../src/raft/event.ts';
import type { Envelope, Message } from '../../src/raft/message.ts';
import { InvariantViolation } from '../../src/raft/raft.ts';
import {
  appendAccepted,
  appendEntries,
  appendRejected,
  heartbeatResponse,
  requestVote,
} from '../support/messages.ts';
import { clusterId, command, logOf, replica, votersOf } from './sample-log.ts';
import { Single } from './single.ts';

const heartbeat: Message = { kind: 'Heartbeat', term: 2, round: 1, leaderCommit: 0, freshness: null };
const validEnvelope: Envelope = {
  clusterId,
  group: 'main',
  from: replica('n2', 3),
  to: { id: 'n1', incarnation: 'n1-incarnation' },
  message: heartbeat,
};

describe('the core drops an envelope', () => {
  test.each<[string, Partial<Envelope>, DropReason]>([
    ['from another cluster', { clusterId: 'another' }, 'wrong-cluster'],
    ['without a cluster id', { clusterId: null }, 'wrong-cluster'],
    ['from another group', { group: 'other' }, 'wrong-group'],
    [
      'addressed to another replica',
      { to: { id: 'n3', incarnation: 'n1-incarnation' } },
      'not-for-this-incarnation',
    ],
    [
      'addressed to an earlier incarnation of the replica',
      { to: { id: 'n1', incarnation: 'emptied' } },
      'not-for-this-incarnation',
    ],
    [
      "that does not name the receiver's incarnation",
      { to: { id: 'n1', incarnation: null } },
      'not-for-this-incarnation',
    ],
    ['whose sender is the replica itself', { from: replica('n1') }, 'malformed'],
    ['whose boot number is not an integer', { from: replica('n2', 1.5) }, 'malformed'],
    [
      'that carries a BootstrapQuery',
      { message: { kind: 'BootstrapQuery', members: [] } },
      'unexpected-in-role',
    ],
    [
      'that carries a BootstrapAnswer',
      { message: { kind: 'BootstrapAnswer', empty: true, otherMembers: null } },
      'unexpected-in-role',
    ],
    [
      'that carries a RepairRequest',
      {
        message: {
          kind: 'RepairRequest',
          requestId: { boot: 1, sequence: 1 },
          from: 1,
          to: 1,
          anchor: { index: 1, term: 9 },
          bytesMax: 1,
        },
      },
      'unexpected-in-role',
    ],
    [
      'that carries a RepairAnswer',
      {
        message: {
          kind: 'RepairAnswer',
          requestId: { boot: 1, sequence: 1 },
          held: true,
          entries: [{ kind: 'noop', index: 1, term: 9 }],
        },
      },
      'unexpected-in-role',
    ],
    [
      'that carries a ProposeRequest',
      {
        message: {
          kind: 'ProposeRequest',
          requestId: { boot: 1, sequence: 1 },
          leaderTerm: 9,
          proposals: [],
        },
      },
      'unexpected-in-role',
    ],
  ])('%s', (_name, change, reason) => {
    const n1 = new Single();
    n1.receiveEnvelope({ ...validEnvelope, ...change });
    expect(n1.state.drops).toEqual({ [reason]: 1 });
    expect(n1.events).toEqual([{ kind: 'message-dropped', from: change.from?.id ?? 'n2', reason }]);
    expect(n1.state.hardState.term).toBe(1);
    expect(n1.takeSent()).toEqual([]);
  });

  test('whose boot number (restart count) is lower than one already received from that sender', () => {
    const n1 = new Single();
    n1.receiveEnvelope(validEnvelope).receiveEnvelope({ ...validEnvelope, from: replica('n2', 2) });
    expect(n1.state.drops).toEqual({ 'stale-boot': 1 });
    n1.receiveEnvelope({ ...validEnvelope, from: replica('n2', 4) });
    expect(n1.state.boots).toMatchObject([{ member: { id: 'n2', incarnation: 'n2-incarnation' }, boot: 4 }]);
  });

  test('while the replica has not adopted a cluster id, and accepts it afterwards', () => {
    const n1 = new Single({ entries: [], cluster: null });
    n1.receiveEnvelope(validEnvelope).receiveEnvelope({ ...validEnvelope, clusterId: null });
    expect(n1.state.drops).toEqual({ 'wrong-cluster': 2 });
    n1.core.adoptCluster(0, clusterId);
    n1.receiveEnvelope(validEnvelope);
    expect(n1.state.hardState.term).toBe(2);
  });
});

describe('message validation', () => {
  const append = appendEntries({ term: 2, prev: [1, 1] });
  const accepted = appendAccepted({ term: 2, matchIndex: 1 });
  const rejected = appendRejected({ term: 2, rejectedIndex: 1, hint: [0, 0] });
  const answer = heartbeatResponse({ term: 2, round: 1, matchIndex: 1, promiseMs: 0 });
  const request = requestVote({ term: 2, lastLog: [1, 1] });
  test.each<[string, Message]>([
    ['a negative term', { ...heartbeat, term: -1 } as Message],
    ['a non-integer term', { kind: 'VoteResponse', term: 1.5, granted: true }],
    ['a term that is NaN', { kind: 'VoteResponse', term: Number.NaN, granted: true }],
    ['a term above the safe integer range', { kind: 'VoteResponse', term: 2 ** 60, granted: true }],
    ['term 0 in AppendEntries', { ...append, term: 0 }],
    ['round 0 in a heartbeat', { kind: 'Heartbeat', term: 2, round: 0, leaderCommit: 0, freshness: null }],
    ['term 0 in RequestVote', { ...request, term: 0 }],
    ['a lastLogIndex but no lastLogTerm', { ...request, lastLogTerm: 0 }],
    ['a lastLogTerm but no lastLogIndex', { ...request, lastLogIndex: 0 }],
    ['a prevLogIndex but no prevLogTerm', { ...append, prevLogTerm: 0 }],
    ['a gap between prevLogIndex and the first entry', { ...append, entries: [command(3, 2)] }],
    ['a gap between entries', { ...append, entries: [command(2, 2), command(4, 2)] }],
    ['decreasing entry terms', { ...append, prevLogTerm: 2, entries: [command(2, 1)] }],
    ["an entry whose term is higher than the leader's", { ...append, entries: [command(2, 3)] }],
    ["a prevLogTerm higher than the leader's term", { ...append, prevLogTerm: 3 }],
    ['an entry whose term is NaN', { ...append, entries: [command(2, Number.NaN)] }],
    ['a negative commit index', { ...append, leaderCommit: -1 }],
    ['matchIndex above verifiedIndex', { ...accepted, matchIndex: 2 }],
    ['a negative matchIndex', { ...accepted, matchIndex: -1 }],
    ['a hintIndex but no hintTerm', { ...rejected, hintIndex: 1 }],
    ['a negative promiseMs', { ...answer, promiseMs: -1, stamp: 0 }],
    ['matchIndex above verifiedIndex in a heartbeat response', { ...answer, matchIndex: 2 }],
    ['an unknown kind', { kind: 'Telepathy', term: 2 } as unknown as Message],
  ])('drops a message with %s as malformed', (_name, message) => {
    const n1 = new Single();
    n1.now = 600;
    n1.receive('n2', message);
    expect(n1.state.drops).toEqual({ malformed: 1 });
    expect(n1.state.hardState.term).toBe(1);
    expect(n1.state.boots).toEqual([]);
  });

  test('random messages never make the core throw anything but an InvariantViolation', async () => {
    const number = fc.oneof(fc.integer({ min: -1, max: 6 }), fc.constantFrom(0.5, Number.NaN, 2 ** 53));
    const message = fc.record({
      kind: fc.constantFrom(
        'RequestPreVote',
        'PreVoteResponse',
        'RequestVote',
        'VoteResponse',
        'AppendEntries',
        'AppendEntriesResponse',
        'Heartbeat',
        'HeartbeatResponse',
        'InstallSnapshot',
        'InstallSnapshotResponse',
        'TimeoutNow',
        'ReadIndexRequest',
        'ReadIndexResponse',
      ),
      term: number,
      lastLogIndex: number,
      lastLogTerm: number,
      granted: fc.boolean(),
      accepted: fc.boolean(),
      prevLogIndex: number,
      prevLogTerm: number,
      entries: fc.array(fc.tuple(fc.integer({ min: 0, max: 6 }), fc.integer({ min: 0, max: 4 })), {
        maxLength: 3,
      }),
      leaderCommit: number,
      matchIndex: number,
      verifiedIndex: number,
      rejectedIndex: number,
      hintIndex: number,
      hintTerm: number,
      round: number,
      promiseMs: number,
      stamp: number,
      freshness: fc.option(fc.record({ boot: number, stamp: number, index: number })),
      leadershipTransfer: fc.boolean(),
      readId: fc.record({ boot: number, sequence: number }),
      lease: fc.boolean(),
      index: number,
      // Most values are valid. Otherwise no snapshot transfer would ever complete.
      snapshot: fc.record({
        index: fc.constantFrom(3, 4, 5, 6, -1, 0, Number.NaN),
        term: fc.constantFrom(1, 2, 2, 0, 0.5),
        size: fc.constantFrom(0, 1, 2, 2, -1, 2 ** 53),
        configuration: fc.constant(votersOf('n1', 'n2', 'n3')),
        digest: fc.constantFrom('one', 'other'),
      }),
      offset: fc.constantFrom(0, 0, 0, 1, 2, -1, 0.5),
      data: fc.uint8Array({ maxLength: 2 }),
      snapshotIndex: number,
      snapshotTerm: number,
    });
    let acted = 0;
    let received = 0;
    const store = (n1: Single): void => {
      for (const { transferId, offset, data, snapshot } of n1.chunks.splice(0)) {
        received += 1;
        n1.core.snapshotWritten(n1.now, transferId, offset + data.length);
        if (offset + data.length === snapshot.size) n1.core.snapshotStored(n1.now, transferId);
      }
      for (const { snapshot } of n1.restores.splice(0)) n1.core.restored(n1.now, snapshot.index);
      n1.drain();
    };
    const neverThrows = fc.property(
      fc.array(
        fc.tuple(message, fc.constantFrom('n2', 'n3', 'n9'), fc.integer({ min: 1, max: 3 }), fc.nat(300)),
        {
          maxLength: 40,
        },
      ),
      (messages) => {
        const n1 = new Single({ entries: logOf(votersOf('n1', 'n2', 'n3'), [1, 1, 2]) });
        for (const [fields, from, boot, ms] of messages) {
          n1.now += ms;
          const entries = fields.entries.map(([index, term]) => command(index, term));
          try {
            n1.at(n1.now);
            // Most chunks come from the leader of the current term. Otherwise nearly all would be dropped.
            const { hardState, leader } = n1.state;
            const isChunk = fields.kind === 'InstallSnapshot' && ms % 4 > 0;
            const term = isChunk ? hardState.term : fields.term;
            const sender = isChunk && leader !== null ? leader.id : from;
            n1.receive(sender, { ...fields, entries, term } as unknown as Message, isChunk ? 3 : boot);
            if (ms % 3 > 0) n1.persistAll();
            if (ms % 5 > 0) store(n1);
          } catch (error) {
            // Random messages can claim two leaders for one term, or a conflict below the commit index.
            if (error instanceof InvariantViolation) return;
            throw error;
          }
        }
        acted += n1.state.hardState.term > 2 ? 1 : 0;
      },
    );
    await fc.assert(neverThrows, { numRuns: 250 });
    // Run again with a fixed seed, and check that the messages really reach the core's handlers.
    acted = 0;
    received = 0;
    await fc.assert(neverThrows, { numRuns: 800, seed: 3 });
    expect(acted).toBeGreaterThan(50);
    expect(received).toBeGreaterThan(5);
  });
});
