import type { Mutant } from '../../mutant.ts';

const source = 'a generated mutant';

/** Bugs that leave the cluster safe and live, but make it slow or wasteful, or mislead its operator. */
export const conductMutants: readonly Mutant[] = [
  {
    name: 'timeout-now-is-ignored',
    description: 'The target of a leadership transfer does not campaign.',
    source,
    file: 'src/raft/receive.js',
    edits: [{ find: 'handleTimeoutNow(context, from);', plant: ';' }],
  },
  {
    name: 'commit-waits-for-a-heartbeat',
    description: 'A follower that forwarded a proposal learns of its commit only from the next heartbeat.',
    source,
    file: 'src/raft/replication/replication.js',
    edits: [{ find: 'if (!hasSentAppend)', plant: 'if (false)' }],
  },
  {
    name: 'quorum-timer-is-not-set',
    description: "The leader's quorum timer does not count towards its next deadline.",
    source,
    file: 'src/raft/timers.js',
    edits: [{ find: 'due = timers.quorum;', plant: ';' }],
  },
  {
    name: 'one-entry-per-message',
    description: 'Entries that do not all fit in one message are sent one at a time.',
    source,
    file: 'src/raft/log/log.js',
    edits: [{ find: 'let high = to - 1;', plant: 'let high = from;' }],
  },
  {
    name: 'lost-leader-is-not-reported',
    description: 'A follower whose storage fails emits no `leader-changed`, although it forgets its leader.',
    source: 'a defect of Kontiki, found by the fuzzer',
    file: 'src/raft/raft.js',
    edits: [{ find: 'setLeader(this.#context, null);', plant: ';' }],
  },
  {
    name: 'snapshots-are-not-counted',
    description: 'The metric of snapshots taken stays at zero.',
    source,
    file: 'src/node/status/metrics.js',
    edits: [{ find: 'counters.snapshotsTaken += 1;', plant: ';' }],
  },
];
