import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkEntireLog, checkInvariants } from '../../../src/raft/invariants.ts';
import { backlogBytes } from '../../../src/raft/log/backlog.ts';
import { entryBytes, entryMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import { cacheBytes, lastWithin } from '../../../src/raft/log/log.ts';
import { uncommittedBytes } from '../../../src/raft/log/proposals.ts';
import type { AppendEntries } from '../../../src/raft/message.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import { appendEntries, heartbeatResponse } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { command, logOf, votersOf } from '../sample-log.ts';
import { seeded } from '../seeded.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');
/** Returns a command entry that counts as 100 bytes in a message and 548 bytes in memory. */
const hundred = (index: number, term = 1) => command(index, term, 'x'.repeat(84));
const small: Partial<RaftOptions> = {
  messageBytesMax: 100,
  inflightBytesMax: 200,
  diskBacklogBytesMax: 5 * 548,
};

/**
 * Returns n1 as a follower of n2, with only entry 1 in its log. Its writes stay pending until the test
 * completes them.
 */
function followerWithHungDisk(options: Partial<RaftOptions> = small): Single {
  const n1 = new Single({ entries: logOf(voters, [1]), options });
  n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null }).persistAll();
  n1.takeSent();
  return n1;
}

function append(from: number, to: number, term = 1, prevLogTerm = 1): AppendEntries {
  const entries = Array.from({ length: to - from + 1 }, (_, position) => hundred(from + position, term));
  return appendEntries({ term, prev: [from - 1, prevLogTerm], entries });
}

describe('a follower whose disk hangs', () => {
  test('accepts entries only up to its write backlog limit, and tells the leader how many it received (verifiedIndex)', () => {
    const n1 = followerWithHungDisk();
    n1.receive('n2', append(2, 4)).receive('n2', append(5, 9));
    expect(n1.state.log.lastIndex).toBe(6);
    expect(n1.state.verifiedIndex).toBe(6);
    expect(backlogBytes(n1.state)).toBe(5 * 548);
    expect(n1.state.drops).toEqual({ 'disk-backlog': 1 });
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 2, leaderCommit: 0, freshness: null });
    expect(n1.takeSent().at(-1)).toMatchObject({
      kind: 'HeartbeatResponse',
      matchIndex: 1,
      verifiedIndex: 6,
    });
    n1.receive('n2', append(7, 9));
    expect(n1.state.log.lastIndex).toBe(6);
  });

  test('accepts further entries once its writes complete', () => {
    const n1 = followerWithHungDisk();
    n1.receive('n2', append(2, 9)).persistAll();
    expect(n1.takeSent().at(-1)).toMatchObject({ accepted: true, matchIndex: 6, verifiedIndex: 6 });
    n1.receive('n2', append(7, 9)).persistAll();
    expect(n1.takeSent().at(-1)).toMatchObject({ accepted: true, matchIndex: 9, verifiedIndex: 9 });
    expect(backlogBytes(n1.state)).toBe(0);
  });

  test('does not commit beyond the entries that it accepted', () => {
    const n1 = followerWithHungDisk();
    n1.receive('n2', { ...append(2, 9), leaderCommit: 9 });
    expect(n1.state.commitIndex).toBe(6);
  });

  test('accepts one entry larger than the backlog limit when the backlog is empty', () => {
    const n1 = followerWithHungDisk();
    const oversized = command(2, 1, 'x'.repeat(5000));
    n1.receive('n2', { ...append(2, 1), entries: [oversized, hundred(3)] });
    expect(n1.state.log.lastIndex).toBe(2);
  });

  test("keeps the entries waiting for its disk bounded when successive leaders overwrite each other's entries", () => {
    const n1 = followerWithHungDisk();
    let sentBytes = 0;
    for (let term = 2; term < 40; term += 1) {
      const leader = term % 2 === 0 ? 'n2' : 'n3';
      n1.receive(leader, append(2, 4, term));
      sentBytes += 300;
      // Truncated entries still count, because they remain in the storage's write queue.
      expect(backlogBytes(n1.state)).toBeLessThanOrEqual(5 * 548);
      expect(checkInvariants(n1.state)).toEqual([]);
    }
    expect(sentBytes).toBeGreaterThan(10_000);
    expect(n1.writes.flatMap(({ entries }) => entries).length).toBeLessThanOrEqual(5);
  });

  test('does not drop a repeated AppendEntries for entries that it already has, even with a full backlog', () => {
    const n1 = followerWithHungDisk();
    n1.receive('n2', append(2, 6)).receive('n2', append(2, 6));
    expect(n1.state.drops).toEqual({});
    expect(n1.state.verifiedIndex).toBe(6);
  });
});

describe('a leader whose disk is slower than those of a quorum', () => {
  test('refuses proposals while its write backlog is full, even if every entry is committed, until the disk catches up', () => {
    const n1 = new Single({ options: { ...small, uncommittedBytesMax: 5 * 548 } }).lead();
    const propose = () => n1.core.propose(n1.now, [{ kind: 'command', payload: new Uint8Array(84) }]);
    const commit = () => {
      const { lastIndex } = n1.state.log;
      n1.drain();
      for (const id of ['n2', 'n3']) {
        const response = { kind: 'AppendEntriesResponse', accepted: true, term: 2 } as const;
        n1.receive(id, { ...response, matchIndex: lastIndex, verifiedIndex: lastIndex });
      }
      expect(uncommittedBytes(n1.state)).toBe(0);
    };
    n1.persistAll();
    for (let count = 0; count < 5; count += 1) {
      expect(propose()).toMatchObject({ accepted: true });
      commit();
    }
    expect(propose()).toEqual({ accepted: false, reason: 'overloaded', bound: 'disk-backlog' });
    n1.persistAll();
    expect(propose()).toMatchObject({ accepted: true });
  });
});

describe("the leader's flow-control window of in-flight appends for a follower", () => {
  const one = entryBytes(command(1, 1, 'x'));
  const responseTo = (round: number, matchIndex: number, verifiedIndex: number) =>
    heartbeatResponse({ term: 2, round, matchIndex, verifiedIndex });
  const progressOf = (n1: Single) => {
    const found = n1.state.progress.find(({ member }) => member.id === 'n2');
    if (found === undefined) throw new Error('the leader has no progress for n2');
    return found;
  };

  test("still counts the entries that await the follower's disk after a message is lost", () => {
    const n1 = new Single({ options: { messageBytesMax: one, inflightBytesMax: 4 * one } }).lead();
    n1.receive('n2', responseTo(1, 2, 2));
    for (let count = 0; count < 20; count += 1) {
      n1.core.propose(n1.now, [{ kind: 'command', payload: new Uint8Array(1) }]);
      n1.drain();
    }
    expect(progressOf(n1)).toMatchObject({ nextIndex: 7, inflightBytes: 4 * one });
    // Entries 3 to 6 were sent. Entry 6 was lost, and the follower's disk completes no write.
    let verified = 5;
    for (let time = 0; time < 10; time += 1) {
      n1.at(n1.now + 100);
      n1.receive('n2', responseTo(n1.state.lastRound, 2, verified));
      const { mode, nextIndex } = progressOf(n1);
      if (mode === 'probe') verified = nextIndex;
    }
    // The leader resends one probe on top of the window, not a full window after each heartbeat round.
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', nextIndex: 7, inflightBytes: 4 * one });
    n1.receive('n2', responseTo(n1.state.lastRound, 6, 6));
    expect(progressOf(n1)).toMatchObject({ matchIndex: 6, nextIndex: 11, inflightBytes: 4 * one });
  });

  test('counts entries that the follower received from an earlier leader and has not persisted, even if their size is unknown', () => {
    const entries = logOf(voters, [1, 1, 1, 1, 1, 1, 1, 1, 1]);
    const n1 = new Single({ entries, options: { messageBytesMax: one, inflightBytesMax: 2 * one } }).lead();
    // The follower has all entries, but only the first is durable. The leader has not cached them, so it does
    // not know their sizes.
    n1.receive('n2', { ...responseTo(1, 1, 10), term: 2 });
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', nextIndex: 11, inflightBytes: 2 * one });
    n1.core.propose(n1.now, [{ kind: 'command', payload: new Uint8Array(1) }]);
    n1.drain();
    expect(progressOf(n1).nextIndex).toBe(11);
    n1.receive('n2', responseTo(1, 10, 10));
    expect(progressOf(n1)).toMatchObject({ nextIndex: 12, inflightBytes: one });
  });

  /**
   * Messages are lost, duplicated and reordered, disks are slow and replicas restart. After every step the
   * invariants compare each window's counters with its contents. Once the faults stop, every window must be
   * empty.
   */
  test('stays consistent under random faults, and empties once they stop', async () => {
    const step = fc.record({
      action: fc.constantFrom(
        'deliver',
        'deliver',
        'deliver',
        'lose',
        'repeat',
        'tick',
        'propose',
        'persist',
        'restart',
      ),
      which: fc.nat(1000),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 40, maxLength: 250 }), fc.nat(), (steps, seed) => {
        const ids = ['n1', 'n2', 'n3'];
        const largestEntryBytes = entryMemoryBytes(command(1, 1, 'x'.repeat(80)));
        const cluster = new Cluster(ids, {
          seed,
          options: {
            messageBytesMax: 60,
            inflightMessagesMax: 3,
            inflightBytesMax: 120,
            diskBacklogBytesMax: 1000,
            uncommittedBytesMax: 1500,
            cacheBytesMax: 500,
            applyBytesMax: 50,
          },
        });
        const check = (): void => {
          for (const { core } of cluster.replicas) {
            if (core === null) continue;
            const { state } = core;
            expect([...checkInvariants(state), ...checkEntireLog(state)]).toEqual([]);
            const { options } = state;
            expect(backlogBytes(state)).toBeLessThanOrEqual(options.diskBacklogBytesMax + largestEntryBytes);
            expect(uncommittedBytes(state)).toBeLessThanOrEqual(
              options.uncommittedBytesMax + largestEntryBytes,
            );
            expect(cacheBytes(state.log)).toBeLessThanOrEqual(
              ((1000 + 1500 + 3 * largestEntryBytes) * 4) / 3 + largestEntryBytes,
            );
            for (const { inflight, inflightBytes } of state.progress) {
              expect(inflight.length).toBeLessThanOrEqual(options.inflightMessagesMax);
              expect(inflightBytes).toBeGreaterThanOrEqual(0);
            }
          }
        };
        cluster.elect('n1');
        for (const { disk } of cluster.replicas) disk.persistsAtOnce = false;
        const random = seeded(seed);
        for (const { action, which } of steps) {
          const id = ids[which % 3] ?? 'n1';
          const envelope = cluster.network[which % Math.max(1, cluster.network.length)];
          if (action === 'propose') {
            const leader = cluster.replicas.find(({ core }) => core?.state.role === 'leader');
            if (leader !== undefined) cluster.propose(leader.id, 'x'.repeat(random.integer(0, 80)));
          } else if (action === 'persist') cluster.persist(id, 2);
          else if (action === 'tick') {
            cluster.now += 50;
            for (const each of ids) {
              const { core } = cluster.replica(each);
              core?.tick(cluster.now);
              cluster.drain(cluster.replica(each));
            }
          } else if (action === 'restart' && which % 7 === 0) {
            cluster.crash(id);
            cluster.start(id);
          } else if (envelope !== undefined) {
            if (action === 'repeat') cluster.network.push(envelope);
            if (action === 'lose') cluster.network = cluster.network.filter((other) => other !== envelope);
            else if (action !== 'restart') cluster.deliver(envelope);
          }
          check();
        }
        for (const { id, disk } of cluster.replicas) {
          disk.persistsAtOnce = true;
          cluster.persist(id);
        }
        cluster.run(5000);
        check();
        const leader = cluster.replicas.find(({ core }) => core?.state.role === 'leader');
        if (leader === undefined) throw new Error('the cluster has no leader');
        expect(cluster.propose(leader.id, 'the last')).toMatchObject({ accepted: true });
        cluster.run(500);
        for (const { mode, inflight, inflightBytes, matchIndex } of leader.core?.state.progress ?? []) {
          const lastIndex = leader.core?.state.log.lastIndex;
          expect({ mode, inflight, inflightBytes, matchIndex }).toEqual({
            mode: 'replicate',
            inflight: [],
            inflightBytes: 0,
            matchIndex: lastIndex,
          });
        }
      }),
      { numRuns: 60 },
    );
  });
});

describe('a batch of committed entries that the core passes to the state machine', () => {
  test('is limited by applyBytesMax, but has at least one entry', () => {
    const n1 = new Single({ configuration: votersOf('n1'), options: { applyBytesMax: 200 } }).persistAll();
    n1.core.propose(
      0,
      [84, 84, 84, 600, 1].map((size) => ({ kind: 'command', payload: new Uint8Array(size) })),
    );
    n1.drain();
    n1.persistAll();
    for (let time = 0; time < 8; time += 1) {
      n1.core.applied(0, n1.applies.at(-1)?.to ?? 0);
      n1.drain();
    }
    const ranges = n1.applies.filter(({ from }) => from > 1).map(({ from, to }) => `${from}..${to}`);
    expect(ranges).toEqual(['2..3', '4..5', '6..6', '7..7']);
  });

  test('ends at the same index under applyBytesMax as a reference that adds up the entry sizes one by one', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.nat(300), { minLength: 1, maxLength: 30 }),
        fc.nat(2000),
        fc.nat(29),
        (sizes, max, at) => {
          const n1 = new Single({ configuration: votersOf('n1') }).persistAll();
          n1.core.propose(
            0,
            sizes.map((size) => ({ kind: 'command', payload: new Uint8Array(size) })),
          );
          const { log } = n1.state;
          const from = Math.min(3 + at, log.lastIndex);
          let to = from;
          let bytes = entryBytes(hundred(1)) - 84 + (sizes[from - 3] ?? 0);
          while (to < log.lastIndex && bytes + 16 + (sizes[to - 2] ?? 0) <= max) {
            bytes += 16 + (sizes[to - 2] ?? 0);
            to += 1;
          }
          expect(lastWithin(log, { from, to: log.lastIndex, bytesMax: max })).toBe(to);
        },
      ),
    );
  });
});
