import { describe, expect, test } from 'vitest';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { InstallSnapshot, Message } from '../../../src/raft/message.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import { appendAccepted, heartbeatResponse } from '../../support/messages.ts';
import type { FakeReplica } from '../cluster.ts';
import { Cluster } from '../cluster.ts';
import { memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const voters = votersOf('n1', 'n2', 'n3');
const small = { snapshotChunkBytes: 10, snapshotChunksInflightMax: 3 };
const snapshot: SnapshotMeta = { index: 8, term: 1, configuration: voters, size: 45, digest: 'f00d' };

/**
 * Returns n1 as leader of term 2, with only a snapshot at index 8 and its no-op at index 9. The log of n3
 * ends at 2.
 */
function leader(options: Partial<RaftOptions> = {}, configuration = voters): Single {
  const taken = { ...snapshot, configuration };
  const n1 = new Single({
    entries: [],
    floor: { index: 8, term: 1, configuration },
    snapshot: taken,
    hardState: { term: 1, votedFor: null },
    options: { ...small, ...options },
  }).lead();
  refuse(n1, 'n3');
  return n1;
}

/**
 * Delivers a rejection in which `peer` reports that its log ends below the leader's floor (compaction point).
 */
function refuse(n1: Single, peer: string): Single {
  const rejection = {
    kind: 'AppendEntriesResponse',
    accepted: false,
    term: 2,
    hintIndex: 2,
    hintTerm: 1,
  } as const;
  return n1.receive(peer, { ...rejection, rejectedIndex: 8 });
}

function acknowledgeOffset(n1: Single, offset: number, peer = 'n3', of = snapshot): Single {
  return n1.receive(peer, {
    kind: 'InstallSnapshotResponse',
    term: 2,
    snapshotIndex: of.index,
    snapshotTerm: of.term,
    offset,
  });
}

/** Completes up to `count` pending reads of the snapshot from the storage. */
function load(n1: Single, count = Number.POSITIVE_INFINITY): Single {
  for (let done = 0; done < count; done += 1) {
    const next = n1.snapshotLoads.shift();
    if (next === undefined) break;
    n1.core.snapshotLoaded(n1.now, next.loadId, new Uint8Array(next.length));
    n1.drain();
  }
  return n1;
}

/** Sends a heartbeat round and delivers the response of `peer`. */
function round(n1: Single, peer = 'n3', matchIndex = 0): Single {
  n1.at(n1.state.timers.heartbeat ?? n1.now);
  return n1.receive(peer, heartbeatResponse({ term: 2, round: n1.state.lastRound, matchIndex }));
}

const chunks = (messages: Message[]): InstallSnapshot[] =>
  messages.filter((message) => message.kind === 'InstallSnapshot');
const offsets = (messages: Message[]): number[] => chunks(messages).map(({ offset }) => offset);
const progressOf = (n1: Single, id = 'n3') => n1.state.progress.find(({ member }) => member.id === id);
const phases = ({ events }: Pick<FakeReplica, 'events'>): string[] =>
  events.flatMap((event) =>
    event.kind === 'snapshot-transfer' ? [`${event.peer} ${event.index} ${event.phase}`] : [],
  );

describe("a peer whose log ends below the leader's floor (compaction point)", () => {
  test('is asked how much of the snapshot it already has, and is sent no data before it responds', () => {
    const n1 = leader();
    expect(progressOf(n1)).toMatchObject({ mode: 'snapshot', nextIndex: 9 });
    expect(chunks(n1.takeSent())).toEqual([
      { kind: 'InstallSnapshot', term: 2, snapshot, offset: 45, data: new Uint8Array(0) },
    ]);
    expect(n1.snapshotLoads).toEqual([]);
    n1.at(n1.state.timers.heartbeat ?? 0);
    n1.at(n1.state.timers.heartbeat ?? 0);
    expect(chunks(n1.takeSent())).toEqual([]);
    expect(phases(n1)).toEqual([]);
  });

  test("receives the snapshot's chunks in order, a few at a time", () => {
    const n1 = leader();
    n1.takeSent();
    load(acknowledgeOffset(n1, 0));
    expect(offsets(n1.takeSent())).toEqual([0, 10, 20]);
    load(acknowledgeOffset(n1, 10));
    expect(offsets(n1.takeSent())).toEqual([30]);
    load(acknowledgeOffset(n1, 40));
    const last = chunks(n1.takeSent());
    expect(last.map(({ offset, data }) => [offset, data.length])).toEqual([[40, 5]]);
    expect(n1.snapshotLoads).toEqual([]);
    expect(phases(n1)).toEqual(['n3 8 begun']);
  });

  test('receives the snapshot from the offset where an earlier transfer stopped', () => {
    const n1 = leader();
    n1.takeSent();
    load(acknowledgeOffset(n1, 30));
    expect(offsets(n1.takeSent())).toEqual([30, 40]);
    expect(phases(n1)).toEqual(['n3 8 resumed']);
  });

  test('returns to log replication only once it acknowledges the snapshot index', () => {
    const n1 = leader();
    load(acknowledgeOffset(load(acknowledgeOffset(n1, 0)), 45));
    round(n1, 'n3', 7).takeSent();
    expect(progressOf(n1)?.mode).toBe('snapshot');
    n1.receive('n3', appendAccepted({ term: 2, matchIndex: 8 }));
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', matchIndex: 8, transfer: null });
    expect(n1.takeSent()).toMatchObject([{ kind: 'AppendEntries', prevLogIndex: 8, prevLogTerm: 1 }]);
    expect(phases(n1)).toEqual(['n3 8 begun', 'n3 8 completed']);
  });

  test('needs no snapshot if it later acknowledges the log up to the compaction point', () => {
    const n1 = leader();
    n1.core.snapshotTaken(n1.now, { ...snapshot, index: 8 }, 9);
    acknowledgeOffset(n1, 0);
    n1.receive('n3', appendAccepted({ term: 2, matchIndex: 9 }));
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', nextIndex: 10 });
  });

  test('is probed again for where the logs match if it restarts during the snapshot transfer', () => {
    const n1 = leader();
    acknowledgeOffset(n1, 20);
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: false }, 2);
    expect(progressOf(n1)).toMatchObject({ mode: 'probe', nextIndex: 10, boot: 2 });
  });

  test("receives a snapshot of zero bytes through the leader's progress query alone, without data chunks", () => {
    const n1 = new Single({
      entries: [],
      floor: { index: 8, term: 1, configuration: voters },
      snapshot: { ...snapshot, size: 0 },
      hardState: { term: 1, votedFor: null },
    }).lead();
    refuse(n1, 'n3');
    expect(chunks(n1.takeSent()).map(({ offset, data }) => [offset, data.length])).toEqual([[0, 0]]);
    acknowledgeOffset(n1, 0);
    expect(n1.snapshotLoads).toEqual([]);
    round(n1, 'n3', 8);
    expect(progressOf(n1)?.mode).toBe('replicate');
  });

  test('is sent no more chunks once it is removed from the cluster', () => {
    const n1 = leader({}, { ...voters, learners: [memberOf('n4')] });
    n1.receive('n2', appendAccepted({ term: 2, matchIndex: 9 }));
    const toN4 = (): string[] =>
      n1.sent.splice(0).flatMap(({ to, message }) => (to.id === 'n4' ? [message.kind] : []));
    refuse(n1, 'n4');
    expect(toN4()).toContain('InstallSnapshot');
    expect(n1.core.proposeMembership(n1.now, { remove: ['n4'] }, null).accepted).toBe(true);
    n1.drain();
    acknowledgeOffset(n1, 0, 'n4');
    round(n1, 'n4');
    expect(toN4()).not.toContain('InstallSnapshot');
    expect(n1.snapshotLoads).toEqual([]);
  });
});

describe('lost snapshot messages', () => {
  test('an unanswered query for how much of the snapshot the peer has is repeated after the peer responds to a later heartbeat round', () => {
    const n1 = leader();
    n1.takeSent();
    round(n1);
    expect(offsets(n1.takeSent())).toEqual([45]);
    // The response to the repeated query sets the acknowledged offset.
    acknowledgeOffset(n1, 0);
    expect(progressOf(n1)?.transfer?.acknowledgedOffset).toBe(0);
  });

  test('chunks are resent from the acknowledged offset, one at a time until one arrives', () => {
    const n1 = leader();
    load(acknowledgeOffset(n1, 0));
    load(acknowledgeOffset(n1, 10)).takeSent();
    // The leader first queries the offset. On a slow link the chunks may still be in flight, ahead of the
    // query.
    expect(offsets(round(n1).takeSent())).toEqual([45]);
    load(acknowledgeOffset(n1, 10));
    expect(offsets(n1.takeSent())).toEqual([10]);
    // The leader does not flood a peer that is not responding, and never leaves a responding peer waiting.
    n1.at(n1.state.timers.heartbeat ?? 0);
    expect(n1.snapshotLoads).toEqual([]);
    expect(offsets(round(n1).takeSent())).toEqual([45]);
    load(acknowledgeOffset(n1, 10));
    expect(offsets(n1.takeSent())).toEqual([10]);
    load(acknowledgeOffset(n1, 20));
    expect(offsets(n1.takeSent())).toEqual([20, 30, 40]);
  });

  test('a response to a heartbeat sent before a chunk does not mark the chunk as lost', () => {
    const n1 = leader();
    n1.at(n1.state.timers.heartbeat ?? 0);
    const early = n1.state.lastRound;
    load(acknowledgeOffset(n1, 0)).takeSent();
    n1.receive('n3', heartbeatResponse({ term: 2, round: early, matchIndex: 0, promiseMs: 0 }));
    expect(progressOf(n1)?.transfer).toMatchObject({ nextOffset: 30, cautious: false });
  });

  test("the leader asks for the peer's progress in every heartbeat round while the peer has all chunks but has not installed the snapshot", () => {
    const n1 = leader();
    load(acknowledgeOffset(n1, 40));
    acknowledgeOffset(n1, 45).takeSent();
    for (let time = 0; time < 3; time += 1) {
      round(n1);
      expect(offsets(n1.takeSent())).toEqual([45]);
      acknowledgeOffset(n1, 45);
      expect(n1.takeSent()).toEqual([]);
    }
  });

  test('a snapshot that the peer could not use is resent from the beginning', () => {
    const n1 = leader();
    acknowledgeOffset(load(acknowledgeOffset(n1, 0)), 45);
    round(n1);
    n1.takeSent();
    load(acknowledgeOffset(n1, 0));
    expect(offsets(n1.takeSent())).toEqual([0]);
    load(acknowledgeOffset(n1, 10));
    expect(offsets(n1.takeSent())).toEqual([10, 20, 30]);
    expect(phases(n1)).toEqual(['n3 8 begun', 'n3 8 restarted']);
  });

  test('stale acknowledgements do not rewind a transfer that has lost nothing', () => {
    const n1 = leader();
    load(acknowledgeOffset(n1, 0));
    load(acknowledgeOffset(n1, 20)).takeSent();
    acknowledgeOffset(n1, 10);
    acknowledgeOffset(n1, 20);
    expect(progressOf(n1)?.transfer).toMatchObject({ acknowledgedOffset: 20, nextOffset: 45 });
    expect(n1.snapshotLoads).toEqual([]);
  });

  test('after a loss, a stale acknowledgement causes at most one extra chunk', () => {
    const n1 = leader();
    load(acknowledgeOffset(n1, 0));
    acknowledgeOffset(n1, 20);
    load(round(n1)).takeSent();
    load(acknowledgeOffset(n1, 10));
    expect(offsets(n1.takeSent())).toEqual([10]);
    load(acknowledgeOffset(n1, 30));
    expect(offsets(n1.takeSent())).toEqual([30, 40]);
  });
});

describe('stale snapshot acknowledgements', () => {
  test.each<[string, (n1: Single) => unknown]>([
    ['for a snapshot at another index', (n1) => acknowledgeOffset(n1, 20, 'n3', { ...snapshot, index: 7 })],
    ['for a snapshot of another term', (n1) => acknowledgeOffset(n1, 20, 'n3', { ...snapshot, term: 2 })],
    ['from a peer that is not being sent a snapshot', (n1) => acknowledgeOffset(n1, 20, 'n2')],
  ])('%s are ignored', (_name, act) => {
    const n1 = leader();
    act(n1);
    expect(progressOf(n1)?.transfer?.acknowledgedOffset).toBe(null);
    expect(progressOf(n1, 'n2')?.mode).toBe('probe');
    expect(n1.state.drops).toEqual({});
  });

  test("with an offset beyond the snapshot's size are dropped as malformed", () => {
    const n1 = leader();
    acknowledgeOffset(n1, 46);
    expect(n1.state.drops).toEqual({ malformed: 1 });
    acknowledgeOffset(n1, 45);
    expect(n1.state.drops).toEqual({ malformed: 1 });
  });

  test('that arrive after log replication has resumed do not lower matchIndex', () => {
    const n1 = leader();
    acknowledgeOffset(load(acknowledgeOffset(n1, 0)), 45);
    round(n1, 'n3', 8);
    acknowledgeOffset(n1, 0);
    n1.receive('n3', appendAccepted({ term: 2, matchIndex: 3 }));
    refuse(n1, 'n3');
    expect(progressOf(n1)).toMatchObject({ mode: 'replicate', matchIndex: 8 });
  });

  test('from a non-member, or to a follower, are dropped', () => {
    const n1 = leader();
    acknowledgeOffset(n1, 0, 'n9');
    expect(n1.state.drops).toEqual({ 'not-a-member': 1 });
    const follower = new Single();
    follower.receive('n3', {
      kind: 'InstallSnapshotResponse',
      term: 1,
      snapshotIndex: 8,
      snapshotTerm: 1,
      offset: 0,
    });
    expect(follower.state.drops).toEqual({ 'unexpected-in-role': 1 });
  });
});

describe('snapshot rate limiting', () => {
  /** At this rate, a 10-byte chunk takes 5 ms. */
  const paced = { snapshotBytesPerSecondMax: 2000, heartbeatIntervalMs: 200 };

  test('spaces the chunks according to snapshotBytesPerSecondMax, to the millisecond', () => {
    const n1 = leader(paced);
    const start = n1.now;
    n1.takeSent();
    load(acknowledgeOffset(n1, 0));
    expect(offsets(n1.takeSent())).toEqual([0]);
    expect(n1.core.deadline).toBe(start + 5);
    n1.at(start + 4);
    expect(n1.snapshotLoads).toEqual([]);
    load(n1.at(start + 5));
    expect(offsets(n1.takeSent())).toEqual([10]);
    load(n1.at(start + 10));
    // The window is full, so the leader waits for an acknowledgement and sets no timer.
    expect(n1.state.timers.snapshotTransfer).toBe(null);
    n1.at(start + 50);
    load(acknowledgeOffset(n1, 30));
    expect(offsets(n1.takeSent())).toEqual([20, 30]);
  });

  test('alternates between peers when several are being sent a snapshot', () => {
    const n1 = leader(paced);
    refuse(n1, 'n2');
    acknowledgeOffset(n1, 0, 'n2');
    acknowledgeOffset(n1, 0, 'n3');
    n1.sent.length = 0;
    for (let time = 0; time < 4; time += 1) load(n1.at(n1.state.timers.snapshotTransfer ?? n1.now));
    const turns = n1.sent.flatMap(({ to, message }) => (message.kind === 'InstallSnapshot' ? [to.id] : []));
    expect(turns.slice(0, 4)).toEqual(['n2', 'n3', 'n2', 'n3']);
  });

  test('stops when the leader steps down', () => {
    const n1 = leader(paced);
    acknowledgeOffset(n1, 0);
    load(n1);
    expect(n1.state.timers.snapshotTransfer).not.toBe(null);
    n1.takeSent();
    n1.receive('n2', { kind: 'Heartbeat', term: 3, round: 1, leaderCommit: 0, freshness: null });
    expect(n1.state).toMatchObject({
      role: 'follower',
      timers: { snapshotTransfer: null },
      pacing: { until: null },
    });
    n1.core.snapshotLoaded(n1.now, { boot: 1, sequence: 1 }, new Uint8Array(10));
    expect(chunks(n1.drain().takeSent())).toEqual([]);
  });
});

describe('a snapshot that the leader cannot read', () => {
  test.each<[string, Uint8Array | null]>([
    ['is missing', null],
    ['is shorter than expected', new Uint8Array(9)],
  ])(
    'is sent again after the next heartbeat response, if the read failed because the snapshot %s',
    (_name, data) => {
      const n1 = leader();
      acknowledgeOffset(n1, 0).takeSent();
      n1.core.snapshotLoaded(n1.now, n1.snapshotLoads.shift()?.loadId ?? { boot: 0, sequence: 0 }, data);
      n1.drain();
      expect(n1.takeSent()).toEqual([]);
      round(n1);
      expect(offsets(n1.takeSent())).toEqual([45]);
      load(acknowledgeOffset(n1, 10));
      expect(offsets(n1.takeSent())).toEqual([10, 20, 30]);
      expect(phases(n1)).toEqual(['n3 8 begun', 'n3 8 failed', 'n3 8 resumed']);
    },
  );

  test('is replaced by the latest snapshot when the transfer restarts', () => {
    const n1 = leader();
    n1.receive('n2', appendAccepted({ term: 2, matchIndex: 9 }));
    n1.core.applied(n1.now, 9);
    acknowledgeOffset(n1, 0);
    n1.core.snapshotTaken(n1.now, { ...snapshot, index: 9, term: 2 }, 10);
    n1.drain().takeSent();
    n1.core.snapshotLoaded(n1.now, n1.snapshotLoads.shift()?.loadId ?? { boot: 0, sequence: 0 }, null);
    round(n1);
    expect(chunks(n1.takeSent()).map((chunk) => chunk.snapshot.index)).toEqual([9]);
    acknowledgeOffset(n1, 0, 'n3', { ...snapshot, index: 9, term: 2 });
    expect(phases(n1)).toEqual(['n3 8 begun', 'n3 8 failed', 'n3 9 restarted']);
  });

  test('has no chunk sent when a disk read that the leader is no longer waiting for completes late', () => {
    const n1 = leader();
    acknowledgeOffset(n1, 0);
    const [stale] = n1.snapshotLoads;
    load(n1);
    round(n1).takeSent();
    if (stale === undefined) throw new Error('nothing was loaded');
    n1.core.snapshotLoaded(n1.now, stale.loadId, new Uint8Array(stale.length));
    expect(n1.drain().takeSent()).toEqual([]);
  });
});

describe('snapshot transfer in a cluster', () => {
  /**
   * Returns a cluster led by n1 in which n3 is down and lacks `count` entries that n1 and n2 have compacted.
   */
  function behind(options: Partial<RaftOptions> = {}, count = 10): Cluster {
    const cluster = new Cluster(['n1', 'n2', 'n3'], {
      options: { snapshotChunkBytes: 64, snapshotChunksInflightMax: 3, ...options },
    }).ledBy('n1', 200);
    cluster.crash('n3');
    for (let number = 0; number < count; number += 1) cluster.propose('n1', `command ${number}`);
    cluster.run(300);
    cluster.compact('n1');
    cluster.compact('n2');
    return cluster;
  }
  const expectCaughtUp = (cluster: Cluster): void => {
    expect(cluster.replica('n3').applied).toEqual(cluster.replica('n1').applied);
    expect(cluster.replica('n3').applied.length).toBeGreaterThan(11);
    cluster.checkWholeLogs();
  };

  test('a follower receives the snapshot and then the log', () => {
    const cluster = behind();
    expect(cluster.core('n1').state.log.floorIndex).toBe(12);
    cluster.start('n3');
    cluster.run(1000);
    cluster.propose('n1', 'after');
    cluster.run(200);
    expectCaughtUp(cluster);
    expect(cluster.core('n3').state.log).toMatchObject({ floorIndex: 12, lastIndex: 13 });
    expect(phases(cluster.replica('n1'))).toEqual(['n3 12 begun', 'n3 12 completed']);
  });

  test('the transfer completes whichever message is lost, duplicated or delayed', () => {
    const isTransferMessage = ({ message }: { readonly message: Message }): boolean =>
      message.kind === 'InstallSnapshot' || message.kind === 'InstallSnapshotResponse';
    for (const fate of ['lost', 'twice', 'late'] as const) {
      for (let victim = 0; victim < 40; victim += 1) {
        const cluster = behind();
        cluster.start('n3');
        let count = 0;
        let late: Parameters<Cluster['deliver']>[0] | null = null;
        cluster.run(1000, (envelope) => {
          if (!isTransferMessage(envelope)) return true;
          count += 1;
          if (count !== victim + 1) return true;
          if (fate === 'twice') cluster.network.push({ ...envelope });
          if (fate === 'late') late = envelope;
          return fate === 'twice';
        });
        if (late !== null) cluster.deliver(late);
        cluster.run(500);
        expectCaughtUp(cluster);
      }
    }
  });

  test('a follower that crashes after any chunk restarts the transfer and completes it', () => {
    for (let chunk = 1; chunk <= 12; chunk += 1) {
      const cluster = behind();
      const n3 = cluster.replica('n3');
      cluster.start('n3');
      let seen = 0;
      cluster.run(150, ({ message, to }) => {
        if (to.id === 'n3' && message.kind === 'InstallSnapshot' && message.data.length > 0) seen += 1;
        return seen <= chunk;
      });
      cluster.crash('n3');
      cluster.run(300);
      cluster.start('n3');
      expect(n3.disk.receiving).toBe(null);
      cluster.run(1500);
      expectCaughtUp(cluster);
    }
  });

  test('a new leader with the same snapshot resumes where the old leader stopped', () => {
    const cluster = behind({ snapshotBytesPerSecondMax: 1000 }, 30);
    cluster.start('n3');
    cluster.run(1500);
    const { writtenOffset = 0, snapshot } = cluster.core('n3').state.receiving ?? {};
    expect(writtenOffset).toBeGreaterThan(500);
    expect(writtenOffset).toBeLessThan((snapshot?.size ?? 0) - 500);
    cluster.crash('n1');
    cluster.elect('n2', ({ to }) => to.id !== 'n1');
    const sent: number[] = [];
    cluster.onSend = (_sender, { message }) => {
      if (message.kind === 'InstallSnapshot' && message.data.length > 0) sent.push(message.offset);
    };
    cluster.run(10_000);
    expect(Math.min(...sent)).toBeGreaterThanOrEqual(writtenOffset);
    expect(phases(cluster.replica('n2'))).toEqual(['n3 32 resumed', 'n3 32 completed']);
    expect(cluster.replica('n3').applied).toEqual(cluster.replica('n2').applied);
  });

  test('a new leader with a different snapshot starts from the beginning', () => {
    const cluster = behind({ snapshotBytesPerSecondMax: 1000 }, 30);
    cluster.start('n3');
    cluster.run(500);
    cluster.propose('n1', 'one more');
    cluster.run(200);
    cluster.compact('n2');
    cluster.crash('n1');
    cluster.elect('n2', ({ to }) => to.id !== 'n1');
    cluster.run(20_000);
    expect(phases(cluster.replica('n2'))).toEqual(['n3 33 begun', 'n3 33 completed']);
    expect(cluster.replica('n3').applied).toEqual(cluster.replica('n2').applied);
  });

  test('a peer that lost an append receives a snapshot once those entries are compacted', () => {
    const cluster = behind({}, 1);
    cluster.start('n3');
    cluster.run(1000);
    const lost = ({
      to,
      message,
    }: {
      readonly to: { readonly id: string };
      readonly message: Message;
    }): boolean => !(to.id === 'n3' && message.kind === 'AppendEntries');
    for (let number = 0; number < 10; number += 1) cluster.propose('n1', `${number}`);
    cluster.settle(lost);
    cluster.compact('n1');
    cluster.run(1000);
    expect(phases(cluster.replica('n1')).filter((phase) => phase.endsWith('completed')).length).toBe(2);
    expectCaughtUp(cluster);
  });

  /** Returns a cluster in which the leader n1 is loading entries for n3, starting with entry 3. */
  function loading(): Cluster {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { cacheBytesMax: 0 } }).ledBy('n1', 200);
    cluster.crash('n3');
    for (let number = 0; number < 12; number += 1) cluster.propose('n1', `${number}`);
    cluster.run(300);
    const n1 = cluster.replica('n1');
    n1.disk.persistsAtOnce = false;
    cluster.start('n3');
    cluster.run(300);
    expect(n1.loads).toMatchObject([{ from: 3 }]);
    return cluster;
  }

  test('entries that are compacted while they are being loaded are sent as a snapshot instead', () => {
    const cluster = loading();
    const n1 = cluster.replica('n1');
    cluster.compact('n1');
    n1.disk.persistsAtOnce = true;
    cluster.persist('n1');
    cluster.run(1000);
    expect(phases(n1)).toEqual(['n3 14 begun', 'n3 14 completed']);
    expectCaughtUp(cluster);
  });

  test('a removed peer is sent no loaded entries if the log was compacted up to the first of them', () => {
    const cluster = loading();
    const n1 = cluster.replica('n1');
    // A removed peer gets no snapshot, so the compaction does not cancel its load.
    cluster.core('n1').proposeMembership(cluster.now, { remove: ['n3'] }, null);
    for (let round = 0; round < 4; round += 1) {
      cluster.persist('n1');
      cluster.run(10);
    }
    cluster.compact('n1', 3);
    const peer = cluster.core('n1').state.progress.find(({ member }) => member.id === 'n3');
    expect(peer).toMatchObject({ departing: expect.any(Object), loading: n1.loads[0]?.loadId });
    // The disk still has the entries, because the compaction is not durable yet.
    cluster.finishLoad(n1);
    cluster.drain(n1);
    expect(cluster.network.filter(({ to }) => to.id === 'n3')).toEqual([]);
  });

  test('the peer catches up even if the leader keeps compacting under load', () => {
    const cluster = behind({ snapshotBytesPerSecondMax: 4000 }, 40);
    cluster.start('n3');
    for (let turn = 0; turn < 60; turn += 1) {
      cluster.propose('n1', `turn ${turn}`);
      cluster.run(100);
      if (turn % 5 === 0) cluster.compact('n1', cluster.replica('n1').applied.length, 1);
    }
    expect(phases(cluster.replica('n1'))).toEqual(['n3 42 begun', 'n3 42 completed']);
    expectCaughtUp(cluster);
  });
});

test('a duplicate acknowledgement of the entire snapshot does not postpone the next query', () => {
  const n1 = leader();
  for (const offset of [0, 30, 45]) load(acknowledgeOffset(n1, offset));
  n1.at(n1.state.timers.heartbeat ?? n1.now).takeSent();
  acknowledgeOffset(n1, 45);
  const progress = { round: n1.state.lastRound, matchIndex: 0, verifiedIndex: 0 };
  n1.receive('n3', { kind: 'HeartbeatResponse', term: 2, ...progress, promiseMs: 500, stamp: 0 });
  expect(offsets(n1.takeSent())).toEqual([45]);
});
