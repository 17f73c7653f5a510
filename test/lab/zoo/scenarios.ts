// Scenarios that expose specific mutants. All of them pass on the unmodified build.

export const noFaults = 'name: planted\nduration: 10s\n';

export const restarts = `
name: planted
duration: 30s
timeline:
  - {at: 5s, for: 1s, crash: {on: all}}
`;

/** Leaders are repeatedly partitioned on a slow network, so new leaders inherit uncommitted entries. */
export const leaderChurn = `
name: planted
cluster: {replicas: 5}
network: {latency: 1ms..40ms, loss: 10%, duplicate: 5%}
duration: 60s
workload: {clients: 8, operations-per-second: 100}
timeline:
${Array.from({ length: 14 }, (_, i) => `  - {at: ${4 * i + 2}s, for: 2500ms, partition: {on: leader}}`).join('\n')}
expect: {recovery-within: 20s}
`;

/** Voters join and leave in pairs, on a network slow enough for the old and new majorities to differ. */
export const twoAtOnce = `
name: planted
cluster: {replicas: 3, spares: 2, snapshots: {entries: 7, keep-entries: 2}}
network: {latency: 1ms..40ms}
duration: 16s
workload: {operations-per-second: 30}
timeline:
${Array.from({ length: 2 }, (_, i) => `  - {at: ${6 * i + 2}s, membership: {add: [n4, n5]}}\n  - {at: ${6 * i + 5}s, membership: {remove: [n4, n5]}}`).join('\n')}
expect: {recovery-within: 20s}
`;

/**
 * Two voters join while two of the three old voters are slow. The leader and the new voters form a majority
 * of the new configuration, but not of the old one.
 */
export const slowOldVoters = `
name: planted
cluster: {replicas: 3, spares: 2}
duration: 8s
workload: {operations-per-second: 30, mix: {read: 0, write: 1}}
timeline:
  - {at: 1s, for: 6s, network: {on: [n2, n3], latency: 80ms..120ms}}
  - {at: 2s, membership: {add: [n4, n5]}}
`;

/** A follower loses its disk and is restored from a snapshot. */
export const wipedFollower = `
name: planted
cluster: {replicas: 3, snapshots: {entries: 20, keep-entries: 5}}
duration: 8s
workload: {operations-per-second: 30}
timeline:
  - {at: 3s, for: 1s, wipe: one follower}
`;

/** Two voters join, and no faults occur. */
export const twoJoin = `
name: planted
cluster: {replicas: 3, spares: 2}
network: {latency: 2ms}
duration: 6s
workload: {operations-per-second: 30}
timeline:
  - {at: 2s, membership: {add: [n4, n5]}}
`;

/** Leaders fail with writes in flight, and clients retry them. Lagging replicas catch up from snapshots. */
export const retriedWrites = `
name: planted
cluster: {replicas: 3, snapshots: {entries: 20, keep-entries: 5}}
network: {latency: 1ms..15ms, loss: 5%, duplicate: 5%}
duration: 16s
workload: {operations-per-second: 60, clients: 8, mix: {write: 3, cas: 2}, timeout: 200ms, lost-answers: 10%, sessions: true}
timeline:
  - {at: 1s, for: 4s, partition: n3}
  - {at: 2s, for: 1s, pause: leader}
  - {at: 6s, for: 2s, partition: leader}
  - {at: 9s, for: 1s, crash: leader}
  - {at: 11s, for: 2s, pause: leader}
  - {at: 14s, for: 1s, crash: {on: all, power: true}}
expect: {recovery-within: 20s}
`;

/** Like `retriedWrites`, but with more clients than sessions, so that sessions are evicted. */
export const fewSessions = retriedWrites.replace('replicas: 3,', 'replicas: 3, sessions: {max: 4},');

/** Each host crashes in turn, so that every group, busy or quiescent, loses its leader. */
export const groupsLoseLeaders = `
name: planted
cluster: {groups: 4, snapshots: {entries: 20, keep-entries: 5}}
duration: 14s
workload: {operations-per-second: 20}
timeline:
  - {at: 4s, for: 2s, crash: n1}
  - {at: 7s, for: 2s, crash: n2}
  - {at: 10s, for: 2s, crash: n3}
`;

/**
 * The host n1 crashes while the groups that it leads have no load and are quiescent. Nothing reports the crash,
 * because a report starts an election even in a follower that fails to wake.
 */
export const idleGroupLosesLeader = `
name: planted
duration: 26s
cluster: {groups: 4, failover: {crashes-reported: 0%}}
workload: {operations-per-second: 10, quiet: {at: 500ms, for: 5s}}
timeline:
  - {at: 5s, for: 20s, crash: n1}
`;

/**
 * The leader stays down for so long that the other replicas must elect a new one. Nothing reports the crash, so
 * only an election timeout can start that election.
 */
export const longLeaderCrash = `
name: planted
duration: 24s
cluster: {failover: {crashes-reported: 0%}}
timeline:
  - {at: 2s, for: 20s, crash: leader}
`;

/** The leader crashes under external clients, whose local reads then go to followers that apply slowly. */
export const localReadsFailOver = `
name: planted
duration: 4s
workload: {clients: 6, operations-per-second: 100, keys: 1, outside: all, local-reads: true}
timeline:
  - {at: 100ms, for: 3s, state-machine: {on: [n2, n3], latency: 50ms..100ms}}
  - {at: 1s, for: 1s, crash: n1}
`;

/** Leaders are cut off from their external clients while the answers to long queries are on their way. */
export const longQueriesLoseAnswers = `
name: planted
duration: 3s
network: {latency: 5ms..20ms}
workload: {clients: 6, operations-per-second: 100, mix: {read: 1}, outside: all, long-queries: all}
timeline:
  - {at: 500ms, for: 2s, partition: leader}
`;

/**
 * A deposed leader's uncommitted entries are overwritten. Bit rot may then destroy the overwriting block, so
 * that the old entries come back at the restart.
 */
export const overwriteRots = `
name: planted
network: {latency: 10ms}
duration: 3500ms
workload: {clients: 1, operations-per-second: 5, quiet: {at: 300ms, for: 3s}}
timeline:
  - {at: 500ms, for: 1500ms, burst: 4, partition: {on: n1}}
  - {at: 1900ms, when: log-truncated, for: 1s, partition: {on: it}}
  - {at: 2500ms, for: 200ms, crash: n1}
  - {at: 2600ms, disk: {on: n1, rot: blocks}}
`;

/** n2 leads the second group, which is quiescent when n2 is killed. */
export const hostOfIdleGroupKilled = `
duration: 2500ms
cluster: {groups: 2}
network: {tcp: {reconnect: 1s..1s}}
workload: {clients: 1, operations-per-second: 5}
timeline: [{at: 2s, for: 400ms, crash: n2}]
expect: {new-leader-within: 200ms}`;

export const leaderCutOffAfterARestart = `
duration: 6s
cluster: {clock-drift: 10%, failover: {cuts-reported: 100%, without-leases: 50%}}
workload: {clients: 1, operations-per-second: 10}
timeline:
  - {at: 500ms, every: 1500ms, times: 4, for: 1ms, crash: one follower}
  - {at: 600ms, every: 1500ms, times: 4, for: 700ms, partition: leader}`;

/** The followers' logs often differ when the leader is killed, so that only one of them can win. */
export const busyLeaderKilled = `
duration: 3s
cluster: {failover: {}}
network: {latency: 1ms..10ms}
workload: {clients: 3, operations-per-second: 100}
timeline: [{at: 600ms, for: 250ms, crash: leader}, {at: 1600ms, for: 250ms, crash: leader}, {at: 2600ms, for: 250ms, crash: leader}]
expect: {new-leader-within: 200ms}`;
