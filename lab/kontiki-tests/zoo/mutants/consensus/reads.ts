import type { Mutant } from '../../mutant.ts';

/** Bugs in linearizable reads and read leases. */
export const readMutants: readonly Mutant[] = [
  {
    name: 'clock-back-and-the-lease-stays',
    description: 'A leader keeps its lease after it has detected a clock anomaly.',
    source: 'tikv 964; etcd 6005',
    file: 'src/raft/reads/lease.js',
    edits: [
      {
        find: '    for (const progress of state.progress)\n        progress.promisedUntil = null;',
        plant: '',
      },
    ],
  },
  {
    name: 'lease-after-a-hand-over',
    description: 'A leader keeps serving lease reads after it has asked its successor to campaign.',
    source: 'dissertation 3.10 and 6.4.1',
    file: 'src/raft/election/leadership-transfer.js',
    edits: [{ find: '    state.leaseForfeited = true;\n', plant: '' }],
  },
  {
    name: 'lease-without-an-end',
    description:
      'A lease is measured from the arrival of the heartbeat response, not from the sending of the heartbeat.',
    source: 'etcd 6005; nebula 2723',
    file: 'src/raft/replication/heartbeats.js',
    edits: [
      {
        find: 'holdOffEnd(state, sentAt, message.promiseMs)',
        plant: 'holdOffEnd(state, state.now, message.promiseMs)',
      },
    ],
  },
  {
    name: 'read-before-it-is-applied',
    description:
      'A read is served once leadership is confirmed, without waiting for its read index to be applied.',
    source: 'hashicorp/raft 603; dissertation 6.4',
    file: 'src/node/reads/read-queue.js',
    edits: [
      {
        find: '        if (appliedIndex >= this.#lowestGranted) {',
        plant: '        if (this.#granted.size > 0) {',
      },
      {
        find: 'filter(({ index }) => index !== null && index <= appliedIndex)',
        plant: 'filter(({ index }) => index !== null)',
      },
    ],
  },
  {
    name: 'read-before-the-own-term',
    description: 'A new leader serves reads before it has committed an entry of its own term.',
    source: 'etcd raft f9382a4; tikv 6340; redisraft 22',
    file: 'src/raft/reads/read-index.js',
    edits: [{ find: '    if (state.commitIndex < state.termStartIndex)\n        return;', plant: '' }],
  },
  {
    name: 'read-on-an-earlier-round',
    description: 'A read is confirmed by a heartbeat round that was sent before the read was requested.',
    source: 'dissertation 6.4',
    file: 'src/raft/reads/waiting-reads.js',
    edits: [{ find: 'lastRound + 1 : null', plant: 'lastRound : null' }],
  },
  {
    name: 'read-without-a-round',
    description: 'A leader serves reads without a heartbeat round that confirms it is still the leader.',
    source: 'd-engine 381; Xraft-KV 1; dissertation 6.4',
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: 'const proven = (read.round !== null && read.round <= confirmed) || (read.lease && byLease);',
        plant: 'const proven = confirmed >= 0;',
      },
    ],
  },
  {
    name: 'sleep-that-nobody-notices',
    description:
      'A leader does not notice that its host was suspended, and trusts a clock that stopped during that time.',
    source: 'found by review of Kontiki',
    file: 'src/node/runtime/replica.js',
    edits: [
      {
        find: '        if (divergenceMs !== 0)\n            core.clocksDiverged(now, divergenceMs);\n',
        plant: '',
      },
    ],
  },
];
