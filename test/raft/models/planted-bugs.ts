import { confirmedRound } from '../../../src/raft/replication/heartbeats.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { Cluster } from '../cluster.ts';

/** Injects a bug into a cluster by altering the state of its cores or the messages that they receive. */
export type Plant = (cluster: Cluster) => void;

/** Returns a bug that alters a core's state each time before its effects are drained. */
function inState(change: (state: RaftState) => void): Plant {
  return (cluster) => {
    cluster.beforeDrain = ({ core }) => {
      if (core !== null) change(core.state);
    };
  };
}

function grant(cluster: Cluster, id: string, mayBeGranted: (round: number) => boolean): void {
  const target = cluster.replica(id);
  const { state } = cluster.core(id);
  for (const { asker, round, readId } of state.reads) {
    if (asker !== null || round === null || !mayBeGranted(round)) continue;
    cluster.onGranted(target, { kind: 'read-granted', readId, index: state.commitIndex });
    state.reads = state.reads.filter((read) => read.readId !== readId);
  }
}

/** Known bugs in reads and leases, by description. A test injects one at a time. */
export const plantedBugs = {
  "a read is granted before an entry of the leader's term is committed (L1)": (cluster) => {
    cluster.beforeDrain = ({ id, core }) => {
      if (core?.state.role !== 'leader') return;
      grant(cluster, id, (round) => round <= confirmedRound(core.state));
    };
  },
  'a read is granted without a heartbeat round (L2)': (cluster) => {
    cluster.beforeDrain = ({ id, core }) => {
      if (core?.state.role === 'leader' && core.state.commitIndex >= core.state.termStartIndex) {
        grant(cluster, id, () => true);
      }
    };
  },
  'a read is confirmed by a heartbeat round that was already in flight': inState((state) => {
    for (const read of state.reads) {
      if (read.round === state.lastRound + 1) read.round = state.lastRound;
    }
  }),
  'the lease stays valid after a TimeoutNow': inState((state) => {
    if (!state.leaseForfeited) return;
    // Also cancel the transfer, so that the core's invariant checks do not catch the bug first.
    state.leaseForfeited = false;
    state.leadershipTransfer = null;
    state.timers.leadershipTransfer = null;
  }),
  'the lease stays valid after the clock steps back (L3)': (cluster) => {
    const kept = new Map<string, (number | null)[]>();
    cluster.beforeDrain = ({ id, core }) => {
      if (core === null) return;
      const { progress, self, hardState, freshness, now } = core.state;
      const key = `${id} ${self.boot} ${hardState.term}`;
      const before = kept.get(key) ?? [];
      for (const [position, one] of progress.entries()) {
        if (freshness.anomalyAt === now) one.promisedUntil ??= before[position] ?? null;
      }
      kept.set(
        key,
        progress.map(({ promisedUntil }) => promisedUntil),
      );
    };
  },
  'the lease ignores the time for which the machine was suspended': (cluster) => {
    for (const { core } of cluster.replicas) if (core !== null) core.clocksDiverged = () => {};
  },
  'the lease does not allow for clock drift': inState((state) => {
    for (const one of state.progress) {
      if (one.contactAt !== null) one.promisedUntil = one.contactAt + state.options.electionTimeoutMinMs;
    }
  }),
  'the lease starts when the heartbeat response arrives': (cluster) => {
    cluster.interceptMessage = (envelope) => {
      const { message, to } = envelope;
      if (message.kind !== 'HeartbeatResponse') return envelope;
      const target = cluster.replica(to.id);
      const sent = target.core?.state.rounds.find(({ round }) => round === message.round);
      const late = sent === undefined ? 0 : cluster.timeOf(target) - sent.sentAt;
      const { clockDriftMaxRatio } = cluster.options;
      const promiseMs = message.promiseMs + late / (1 - (clockDriftMaxRatio ?? 0));
      return { ...envelope, message: { ...message, promiseMs } };
    };
  },
  'a restart clears the vote hold-off': inState((state) => {
    state.silentUntil = 0;
  }),
  'the vote hold-off is ignored': (cluster) => {
    cluster.interceptMessage = (envelope) =>
      envelope.message.kind === 'RequestVote'
        ? { ...envelope, message: { ...envelope.message, leadershipTransfer: true } }
        : envelope;
  },
  'a vote for a transfer target skips the log comparison': (cluster) => {
    cluster.interceptMessage = (envelope) =>
      envelope.message.kind === 'RequestVote' && envelope.message.leadershipTransfer
        ? { ...envelope, message: { ...envelope.message, lastLogIndex: 1_000_000, lastLogTerm: 1_000_000 } }
        : envelope;
  },
  'a freshness stamp from an earlier boot is accepted': (cluster) => {
    cluster.interceptMessage = (envelope) => {
      const { message } = envelope;
      if (message.kind !== 'Heartbeat' || message.freshness === null) return envelope;
      const { boot } = cluster.replica(envelope.to.id).disk;
      return { ...envelope, message: { ...message, freshness: { ...message.freshness, boot } } };
    };
  },
  'a freshness stamp is confirmed by a round sent before it': inState((state) => {
    for (const one of state.progress) {
      if (one.stamped !== null) one.stamped = { ...one.stamped, round: 0 };
    }
  }),
  'a freshness stamp stays valid after the clock steps back': inState((state) => {
    state.freshness.anomalyAt = null;
  }),
  'unapplied entries count as fresh': inState((state) => {
    const { freshness } = state;
    if (freshness.applying !== null) freshness.proven = freshness.applying;
  }),
} satisfies Record<string, Plant>;

export type PlantedBug = keyof typeof plantedBugs;
