import { describe, expect, test } from 'vitest';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { InstallSnapshot, Message } from '../../../src/raft/message.ts';
import { InvariantViolation } from '../../../src/raft/raft.ts';
import { appendAccepted, appendEntries } from '../../support/messages.ts';
import { logOf, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');
const grown = { ...votersOf('n1', 'n2', 'n3', 'n4'), id: '15.2' };

/** Returns the metadata of a 30-byte snapshot. */
function meta(index: Index, term: Term, change: Partial<SnapshotMeta> = {}): SnapshotMeta {
  return { index, term, configuration: voters, size: 30, digest: `${index}/${term}`, ...change };
}

function chunk(term: Term, snapshot: SnapshotMeta, offset: number, length = 10): InstallSnapshot {
  const data = Uint8Array.from({ length }, (_, position) => offset + position);
  return { kind: 'InstallSnapshot', term, snapshot, offset, data };
}

function offsetQuery(term: Term, snapshot: SnapshotMeta): InstallSnapshot {
  return chunk(term, snapshot, snapshot.size, 0);
}

/** Returns a follower with these terms in its log. Its writes stay pending until the test completes them. */
function follower(...terms: Term[]): Single {
  const n1 = new Single({ entries: logOf(voters, terms) });
  n1.takeSent();
  return n1;
}

/** Completes the write of the oldest chunk that the core submitted to the storage. */
function writeNextChunk(n1: Single): Single {
  const next = n1.chunks.shift();
  if (next === undefined) throw new Error('no chunk was submitted to the storage');
  n1.core.snapshotWritten(n1.now, next.transferId, next.offset + next.data.length);
  n1.drain();
  return n1;
}

/** Delivers the complete snapshot from n2, the leader of `term`, and reports it to the core as stored. */
function receiveSnapshot(n1: Single, term: Term, snapshot: SnapshotMeta): Single {
  for (let offset = 0; offset < snapshot.size; offset += 10) n1.receive('n2', chunk(term, snapshot, offset));
  const { transferId } = n1.state.receiving ?? {};
  if (transferId === undefined) throw new Error('no snapshot is being received');
  while (n1.chunks.length > 0) writeNextChunk(n1);
  n1.core.snapshotStored(n1.now, transferId);
  return n1.drain();
}

const offsets = (messages: Message[]): number[] =>
  messages.flatMap((message) => (message.kind === 'InstallSnapshotResponse' ? [message.offset] : []));
const submittedOffsets = (n1: Single): number[] => n1.chunks.map(({ offset }) => offset);

describe('snapshot chunks on a follower', () => {
  test('are submitted to the storage one at a time, and acknowledged once written', () => {
    const n1 = follower(1, 1);
    for (const offset of [0, 10, 20]) n1.receive('n2', chunk(2, meta(20, 2), offset));
    expect(submittedOffsets(n1)).toEqual([0]);
    expect(n1.takeSent()).toEqual([]);
    writeNextChunk(n1);
    expect(n1.takeSent()).toEqual([
      { kind: 'InstallSnapshotResponse', term: 2, snapshotIndex: 20, snapshotTerm: 2, offset: 10 },
    ]);
    expect(submittedOffsets(n1)).toEqual([10]);
    writeNextChunk(n1);
    writeNextChunk(n1);
    expect(offsets(n1.takeSent())).toEqual([20, 30]);
    expect(n1.chunks).toEqual([]);
  });

  test('can arrive in any order', () => {
    const n1 = follower(1, 1);
    for (const offset of [20, 10, 0]) n1.receive('n2', chunk(2, meta(20, 2), offset));
    const bytes: number[] = [];
    while (n1.chunks[0] !== undefined) {
      bytes.push(...n1.chunks[0].data);
      writeNextChunk(n1);
    }
    expect(bytes).toEqual(Array.from({ length: 30 }, (_, position) => position));
    expect(n1.state.receiving?.complete).toBe(true);
  });

  test('that arrive twice are submitted once, and acknowledged only after they are written', () => {
    const n1 = follower(1, 1);
    const first = chunk(2, meta(20, 2), 0);
    n1.receive('n2', first).receive('n2', first);
    expect(submittedOffsets(n1)).toEqual([0]);
    expect(offsets(n1.takeSent())).toEqual([]);
    writeNextChunk(n1).receive('n2', first);
    expect(offsets(n1.takeSent())).toEqual([10, 10]);
    expect(n1.chunks).toEqual([]);
  });

  test('that overlap written data contribute only their new bytes', () => {
    const n1 = follower(1, 1);
    writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), 0)));
    n1.receive('n2', chunk(2, meta(20, 2), 5, 15));
    expect(n1.chunks.map(({ offset, data }) => [offset, data[0], data.length])).toEqual([[10, 10, 10]]);
  });

  test('that arrive after a gap are answered with the offset of the gap', () => {
    const n1 = follower(1, 1);
    writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), 0)));
    n1.takeSent();
    n1.receive('n2', chunk(2, meta(20, 2), 20));
    expect(offsets(n1.takeSent())).toEqual([10]);
    expect(n1.chunks).toEqual([]);
  });

  test('are buffered in memory, up to snapshotChunksInflightMax', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1]), options: { snapshotChunksInflightMax: 2 } });
    const large = meta(20, 2, { size: 100 });
    for (const offset of [10, 20, 30]) n1.receive('n2', chunk(2, large, offset));
    expect(n1.state.receiving?.waiting.map(({ offset }) => offset)).toEqual([10, 20]);
    // The next chunk in order is accepted even when the buffer is full.
    n1.receive('n2', chunk(2, large, 0));
    expect(submittedOffsets(n1)).toEqual([0]);
  });

  test('that carry no data ask how much of the snapshot the follower has, and start a transfer if there is none', () => {
    const n1 = follower(1, 1);
    n1.receive('n2', offsetQuery(2, meta(20, 2)));
    expect(offsets(n1.takeSent())).toEqual([0]);
    expect(n1.chunks).toEqual([]);
    writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), 0))).takeSent();
    n1.receive('n2', offsetQuery(2, meta(20, 2)));
    expect(offsets(n1.takeSent())).toEqual([10]);
  });

  test('that carry no data are enough to install a snapshot of zero bytes', () => {
    const n1 = follower(1, 1);
    const empty = meta(20, 2, { size: 0 });
    n1.receive('n2', offsetQuery(2, empty)).receive('n2', offsetQuery(2, empty));
    expect(n1.chunks.map(({ offset, data }) => [offset, data.length])).toEqual([[0, 0]]);
    expect(offsets(n1.takeSent())).toEqual([0]);
    n1.core.snapshotStored(0, n1.chunks[0]?.transferId ?? { boot: 0, sequence: 0 });
    n1.drain();
    expect(n1.state.log.floorIndex).toBe(20);
  });

  test('count as contact with the leader', () => {
    const n1 = follower(1, 1);
    n1.at(400);
    n1.receive('n2', chunk(2, meta(20, 2), 0));
    expect(n1.state).toMatchObject({ leader: { id: 'n2' }, leaderHeardAt: 400 });
    expect(n1.core.deadline).toBeGreaterThanOrEqual(900);
  });

  test('turn a candidate of the same term into a follower', () => {
    const n1 = follower(1, 1);
    n1.at(n1.core.deadline ?? 0);
    n1.receive('n2', { kind: 'PreVoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('candidate');
    n1.receive('n2', chunk(2, meta(20, 2), 0));
    expect(n1.state.role).toBe('follower');
    expect(submittedOffsets(n1)).toEqual([0]);
  });

  test('with a stale term are refused with the current term and change nothing', () => {
    const n1 = follower(1, 3);
    n1.receive('n2', chunk(2, meta(20, 2), 0));
    expect(n1.takeSent()).toEqual([
      { kind: 'InstallSnapshotResponse', term: 3, snapshotIndex: 20, snapshotTerm: 2, offset: 0 },
    ]);
    expect(n1.state.receiving).toBe(null);
    expect(n1.state.leader).toBe(null);
  });

  test.each<[string, InstallSnapshot]>([
    ["of a snapshot whose term is higher than the leader's", chunk(2, meta(20, 3), 0)],
    ['that extend beyond the end of the snapshot', chunk(2, meta(20, 2), 21)],
    ['without data at an offset before the end', chunk(2, meta(20, 2), 10, 0)],
    ['with a negative offset', { ...chunk(2, meta(20, 2), 0), offset: -1 }],
    ['of a snapshot at index 0', chunk(2, meta(0, 0), 0)],
    ['of a snapshot at index 0 with a term', chunk(2, meta(0, 1), 0)],
    ['of a snapshot whose size is NaN', chunk(2, meta(20, 2, { size: Number.NaN }), 0)],
  ])('%s are malformed', (_name, message) => {
    const n1 = follower(1, 1);
    n1.receive('n2', message);
    expect(n1.state.drops).toEqual({ malformed: 1 });
    n1.receive('n2', chunk(2, meta(20, 2), 20));
    expect(n1.state.drops).toEqual({ malformed: 1 });
  });
});

describe('an interrupted snapshot transfer', () => {
  const interrupted = (): Single => {
    const n1 = follower(1, 1);
    writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), 0)));
    n1.receive('n2', chunk(2, meta(20, 2), 20));
    n1.takeSent();
    return n1;
  };

  test('resumes under a new leader that has the same snapshot', () => {
    const n1 = interrupted();
    n1.receive('n3', offsetQuery(3, meta(20, 2)));
    expect(offsets(n1.takeSent())).toEqual([10]);
    n1.receive('n3', chunk(3, meta(20, 2), 10));
    expect(submittedOffsets(n1)).toEqual([10]);
    writeNextChunk(n1);
    expect(n1.sent.map(({ to }) => to.id)).toEqual(['n3']);
    // The chunk that arrived before the gap was filled is used too.
    expect(submittedOffsets(n1)).toEqual([20]);
    expect(n1.abandoned).toEqual([]);
  });

  test.each<[string, SnapshotMeta]>([
    ['a later snapshot', meta(21, 2)],
    ['an older snapshot, which is the only one it has', meta(19, 2)],
    ['a snapshot of the same index with a different digest', meta(20, 2, { digest: 'other' })],
  ])('is abandoned when a new leader sends %s', (_name, snapshot) => {
    const n1 = interrupted();
    const old = n1.state.receiving?.transferId;
    n1.receive('n3', chunk(3, snapshot, 0));
    expect(n1.abandoned.map(({ transferId }) => transferId)).toEqual([old]);
    expect(n1.chunks.map(({ snapshot: one, offset }) => [one.index, offset])).toEqual([[snapshot.index, 0]]);
    expect(n1.chunks[0]?.transferId).not.toEqual(old);
  });

  test('is not abandoned for a delayed chunk of an older snapshot from the same leader', () => {
    const n1 = interrupted();
    n1.receive('n2', chunk(2, meta(19, 2), 0));
    expect(n1.abandoned).toEqual([]);
    expect(n1.takeSent()).toEqual([]);
    expect(n1.state.receiving?.snapshot.index).toBe(20);
    n1.receive('n2', chunk(2, meta(21, 2), 0));
    expect(n1.abandoned.length).toBe(1);
  });

  test('is allowed to finish once its last byte has been submitted to the storage', () => {
    const n1 = follower(1, 1);
    for (const offset of [0, 10, 20]) writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), offset)));
    n1.takeSent();
    n1.receive('n3', chunk(3, meta(25, 2), 0));
    expect(n1.abandoned).toEqual([]);
    expect(n1.chunks).toEqual([]);
    n1.core.snapshotStored(0, n1.state.receiving?.transferId ?? { boot: 0, sequence: 0 });
    n1.drain();
    expect(n1.state.log.floorIndex).toBe(20);
    n1.receive('n3', chunk(3, meta(25, 2), 0));
    expect(n1.chunks.map(({ snapshot }) => snapshot.index)).toEqual([25]);
  });

  test('is abandoned when normal replication commits up to the snapshot index', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1]) });
    const snapshot = meta(3, 1);
    writeNextChunk(n1.receive('n2', chunk(1, snapshot, 0)));
    const append = (prevLogIndex: Index, leaderCommit: Index) =>
      n1.receive(
        'n2',
        appendEntries({
          term: 1,
          prev: [prevLogIndex, 1],
          entries: logOf(voters, Array(prevLogIndex + 1).fill(1)).slice(prevLogIndex),
          leaderCommit,
        }),
      );
    append(2, 2);
    expect(n1.abandoned).toEqual([]);
    append(3, 3);
    expect(n1.abandoned.length).toBe(1);
    expect(n1.state.receiving).toBe(null);
  });

  test('starts again when the received snapshot fails verification', () => {
    const n1 = follower(1, 1);
    for (const offset of [0, 10, 20]) writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), offset)));
    const { transferId } = n1.state.receiving ?? {};
    if (transferId === undefined) throw new Error('no snapshot is being received');
    n1.core.snapshotFailed(0, transferId);
    n1.drain().takeSent();
    n1.receive('n2', offsetQuery(2, meta(20, 2)));
    expect(offsets(n1.takeSent())).toEqual([0]);
    n1.core.snapshotStored(0, transferId);
    expect(n1.drain().state.log.floorIndex).toBe(0);
    n1.receive('n2', chunk(2, meta(20, 2), 0));
    expect(n1.chunks[0]?.transferId).not.toEqual(transferId);
  });

  test('does not have its progress reported to a new leader that has sent no chunk', () => {
    const n1 = follower(1, 1);
    n1.receive('n2', chunk(2, meta(20, 2), 0));
    n1.receive('n3', { kind: 'Heartbeat', term: 3, round: 1, leaderCommit: 0, freshness: null });
    writeNextChunk(n1);
    expect(offsets(n1.takeSent())).toEqual([]);
  });
});

describe('an installed snapshot', () => {
  test('replaces a log that ends before the snapshot index', () => {
    const n1 = receiveSnapshot(follower(1, 1, 1), 2, meta(20, 2, { configuration: grown }));
    expect(n1.state).toMatchObject({
      log: {
        floorIndex: 20,
        floorTerm: 2,
        lastIndex: 20,
        runs: [],
        cache: [],
        bytesThrough: [],
        bytesBefore: 0,
      },
      snapshot: { index: 20 },
      commitIndex: 20,
      settledIndex: 20,
      verifiedIndex: 20,
      appliedIndex: 0,
      durable: { index: 20 },
      receiving: null,
    });
    expect(n1.writes.at(-1)).toMatchObject({
      entries: [],
      floor: { index: 20, term: 2, configuration: grown },
    });
    expect(n1.restores).toEqual([{ kind: 'restore', snapshot: meta(20, 2, { configuration: grown }) }]);
    expect(n1.events).toContainEqual({ kind: 'snapshot-installed', index: 20, term: 2 });
    expect(n1.events).toContainEqual({
      kind: 'configuration-changed',
      index: 20,
      configuration: grown,
      rolledBack: false,
    });
  });

  test('replaces the entire log if the log has a conflicting entry at the snapshot index', () => {
    const n1 = receiveSnapshot(follower(1, 1, 2, 2, 2), 3, meta(4, 3));
    expect(n1.state.log).toMatchObject({ floorIndex: 4, floorTerm: 3, lastIndex: 4 });
    expect(n1.events).toContainEqual({ kind: 'log-truncated', term: 3, from: 4 });
  });

  test("keeps the later entries if the log contains the snapshot's last entry", () => {
    const n1 = receiveSnapshot(follower(1, 1, 2, 2, 2), 3, meta(4, 2));
    expect(n1.state.log).toMatchObject({
      floorIndex: 4,
      floorTerm: 2,
      lastIndex: 5,
      runs: [{ term: 2, firstIndex: 5 }],
    });
    expect(n1.state).toMatchObject({ commitIndex: 4, verifiedIndex: 4, durable: { index: 5 } });
    expect(n1.events.filter(({ kind }) => kind === 'log-truncated')).toEqual([]);
    expect(n1.restores.length).toBe(1);
  });

  test('is acknowledged with an AppendEntriesResponse once the term is durable', () => {
    const n1 = receiveSnapshot(follower(1, 1, 1), 2, meta(20, 2));
    expect(n1.takeSent().filter(({ kind }) => kind !== 'InstallSnapshotResponse')).toEqual([]);
    const [term] = n1.writes;
    if (term === undefined) throw new Error('the term was not written');
    n1.persist(term);
    // The stored snapshot is enough for the acknowledgement, although the new floor is not on disk yet.
    expect(n1.takeSent()).toEqual([appendAccepted({ term: 2, matchIndex: 20 })]);
  });

  test('does not let a pending write of the entries that it replaced advance the durable index', () => {
    const n1 = follower(1, 1);
    n1.receive(
      'n2',
      appendEntries({ term: 2, prev: [2, 1], entries: logOf(voters, [1, 1, 2, 2, 2, 2]).slice(2) }),
    );
    const stale = n1.writes.at(-1);
    receiveSnapshot(n1, 3, meta(4, 3));
    n1.receive(
      'n2',
      appendEntries({
        term: 3,
        prev: [4, 3],
        entries: [
          { kind: 'noop', index: 5, term: 3 },
          { kind: 'noop', index: 6, term: 3 },
        ],
      }),
    );
    if (stale === undefined) throw new Error('nothing was written');
    n1.persist(stale);
    expect(n1.state.durable.index).toBe(4);
    n1.persistAll();
    expect(n1.state.durable.index).toBe(6);
  });

  test('makes the replica a voter even if its old log did not list it', () => {
    const n1 = new Single({ configuration: votersOf('n2', 'n3') });
    expect(n1.core.deadline).toBe(null);
    receiveSnapshot(n1, 2, meta(20, 2));
    expect(n1.core.deadline).not.toBe(null);
  });

  test('whose configuration does not list the replica does not mark it as removed, because leaders send snapshots only to members', () => {
    const n1 = follower(1, 1);
    n1.receive('n2', appendEntries({ term: 2, prev: [2, 1], leaderCommit: 2 }));
    n1.core.applied(0, 2);
    receiveSnapshot(n1, 2, meta(20, 2, { configuration: { ...votersOf('n2', 'n3'), id: '12.2' } }));
    expect(n1.state).toMatchObject({ removed: false, commitIndex: 20 });
  });

  test('ends a campaign that the replica started before the snapshot replaced its log', () => {
    const n1 = follower(1, 1);
    for (const offset of [0, 10, 20]) writeNextChunk(n1.receive('n2', chunk(2, meta(20, 2), offset)));
    n1.at((n1.core.deadline ?? 0) + 1);
    expect(n1.state.role).toBe('pre-candidate');
    n1.core.snapshotStored(n1.now, n1.state.receiving?.transferId ?? { boot: 0, sequence: 0 });
    n1.drain();
    expect(n1.state).toMatchObject({ role: 'follower', log: { lastIndex: 20 } });
  });
});

describe("a snapshot that the follower's log already covers", () => {
  /** Returns a follower with four committed entries, the last of which is not yet durable. */
  const ahead = (): Single => {
    const n1 = follower(1, 1, 1);
    n1.receive(
      'n2',
      appendEntries({
        term: 1,
        prev: [3, 1],
        entries: logOf(voters, [1, 1, 1, 1]).slice(3),
        leaderCommit: 4,
      }),
    );
    n1.takeSent();
    return n1;
  };

  test("is answered with the follower's matchIndex and starts no transfer", () => {
    const n1 = ahead();
    n1.receive('n2', chunk(1, meta(3, 1), 0));
    expect(n1.takeSent()).toEqual([]);
    n1.persistAll();
    expect(n1.takeSent()).toContainEqual(appendAccepted({ term: 1, matchIndex: 4 }));
    expect(n1.state.receiving).toBe(null);
    expect(n1.chunks).toEqual([]);
  });

  test('from a new leader is acknowledged, so that this leader can continue with the log', () => {
    const n1 = ahead().persistAll();
    n1.takeSent();
    n1.receive('n3', chunk(2, meta(4, 1), 10));
    n1.persistAll();
    expect(n1.takeSent()).toContainEqual(appendAccepted({ term: 2, matchIndex: 4 }));
    n1.receive('n3', chunk(2, meta(5, 1), 0));
    expect(submittedOffsets(n1)).toEqual([0]);
  });

  test('throws an InvariantViolation if it contradicts a committed entry', () => {
    expect(() => ahead().receive('n2', chunk(2, meta(4, 2), 0))).toThrow(InvariantViolation);
    expect(() => ahead().receive('n2', chunk(2, meta(4, 1), 0))).not.toThrow();
  });

  test('is kept but not installed if the log caught up while it was being stored', () => {
    const n1 = follower(1, 1, 1);
    for (const offset of [0, 10, 20]) writeNextChunk(n1.receive('n2', chunk(1, meta(3, 1), offset)));
    n1.receive('n2', appendEntries({ term: 1, prev: [3, 1], leaderCommit: 3 }));
    expect(n1.abandoned).toEqual([]);
    n1.core.snapshotStored(0, n1.state.receiving?.transferId ?? { boot: 0, sequence: 0 });
    n1.drain();
    expect(n1.state).toMatchObject({ snapshot: { index: 3 }, log: { floorIndex: 0, lastIndex: 3 } });
    expect(n1.restores).toEqual([]);
  });

  test('is not restored into the state machine if that applied later entries before the storage was reopened', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1]), appliedIndex: 8 });
    receiveSnapshot(n1, 2, meta(6, 2));
    expect(n1.state).toMatchObject({
      commitIndex: 8,
      appliedIndex: 8,
      settledIndex: 6,
      log: { lastIndex: 6 },
    });
    expect(n1.restores).toEqual([]);
  });
});

describe('installing a snapshot and applying log entries never overlap', () => {
  /** Returns a follower that is still applying entries 1 and 2 when a snapshot at index 20 is stored. */
  const applying = (): Single => {
    const n1 = follower(1, 1);
    n1.receive('n2', appendEntries({ term: 2, prev: [2, 1], leaderCommit: 2 }));
    expect(n1.applies.map(({ from, to }) => [from, to])).toEqual([[1, 2]]);
    return receiveSnapshot(n1, 2, meta(20, 2));
  };

  test('a snapshot is not installed until the entries that are being applied have finished', () => {
    const n1 = applying();
    expect(n1.restores).toEqual([]);
    expect(n1.state).toMatchObject({ commitIndex: 2, log: { floorIndex: 0, lastIndex: 2 } });
    n1.core.applied(0, 2);
    n1.drain();
    expect(n1.restores.length).toBe(1);
    expect(n1.state).toMatchObject({ appliedIndex: 2, commitIndex: 20, log: { floorIndex: 20 } });
  });

  test('no further entries are applied until the state machine is restored from the snapshot', () => {
    const n1 = applying();
    n1.core.applied(0, 2);
    n1.drain();
    n1.applies.length = 0;
    n1.receive(
      'n2',
      appendEntries({
        term: 2,
        prev: [20, 2],
        entries: [{ kind: 'noop', index: 21, term: 2 }],
        leaderCommit: 21,
      }),
    );
    // None of these calls is the completion that the core is waiting for.
    n1.core.applied(0, 2);
    n1.core.applied(0, 20);
    n1.core.restored(0, 19);
    n1.core.restored(0, 21);
    n1.drain();
    expect(n1.state).toMatchObject({ appliedIndex: 2, commitIndex: 21 });
    expect(n1.applies).toEqual([]);
    n1.core.restored(0, 20);
    n1.drain();
    expect(n1.state.appliedIndex).toBe(20);
    expect(n1.applies.map(({ from, to }) => [from, to])).toEqual([[21, 21]]);
    n1.core.applied(0, 21);
    n1.core.restored(0, 20);
    expect(n1.drain().state.appliedIndex).toBe(21);
  });

  test('a second snapshot is not installed until the state machine is restored from the first', () => {
    const n1 = applying();
    n1.core.applied(0, 2);
    n1.drain();
    receiveSnapshot(n1, 2, meta(30, 2));
    expect(n1.restores.map(({ snapshot }) => snapshot.index)).toEqual([20]);
    expect(n1.state.log.floorIndex).toBe(20);
    n1.core.restored(0, 20);
    n1.drain();
    expect(n1.restores.map(({ snapshot }) => snapshot.index)).toEqual([20, 30]);
    expect(n1.state.log.floorIndex).toBe(30);
  });
});

describe('a replica that becomes leader while it is receiving a snapshot', () => {
  test('abandons an unfinished transfer and installs nothing', () => {
    const n1 = new Single({ configuration: { ...voters, voters: ['n1', 'n2'].map(memberOf) } });
    writeNextChunk(n1.receive('n2', chunk(1, meta(20, 1), 0)));
    n1.at(1000).lead();
    expect(n1.state).toMatchObject({ role: 'leader', receiving: null });
    expect(n1.abandoned.length).toBe(1);
  });

  test('keeps a finished snapshot that matches its log, and throws for one that does not', () => {
    const leading = (snapshot: SnapshotMeta): Single => {
      const n1 = follower(1, 1, 1);
      for (const offset of [0, 10, 20]) writeNextChunk(n1.receive('n2', chunk(1, snapshot, offset)));
      return n1.at(1000).lead();
    };
    const stored = (n1: Single): Single => {
      n1.core.snapshotStored(n1.now, n1.state.receiving?.transferId ?? { boot: 0, sequence: 0 });
      return n1.drain();
    };
    expect(stored(leading(meta(3, 1))).state).toMatchObject({
      role: 'leader',
      snapshot: { index: 3 },
      log: { floorIndex: 0 },
    });
    const wrong = leading(meta(20, 1));
    expect(() => stored(wrong)).toThrow(InvariantViolation);
  });
});
