import type { Mutant } from '../../mutant.ts';

/** Needless refusals and outages. None of them loses a write, and all end when the faults do. */
export const progressMutants: readonly Mutant[] = [
  {
    name: 'leader-keeps-a-tight-disk',
    description: 'A leader without room for SQL refuses every insert, although its followers have plenty.',
    source: 'Kontiki 0.5.0',
    file: 'src/sqlite/replica/disk-budget.js',
    edits: [{ find: '#setHandicap(isPresent) {', plant: '#setHandicap(isPresent) { return;' }],
  },
  {
    name: 'slow-leader-appends-everything',
    description:
      'A leader that applies slowly neither hands over nor holds commands back, so calls time out long after a surge.',
    source: 'Kontiki 0.5.0',
    file: 'src/node/requests/proposals/proposal-gate.js',
    edits: [{ find: 'get isClosed() {', plant: 'get isClosed() { return false;' }],
  },
  {
    name: 'priority-zero-keeps-leading',
    description:
      'A priority only delays campaigns, so leadership that reaches a member of priority 0 stays there.',
    source: 'Kontiki 0.5.0',
    file: 'src/raft/election/fitness.js',
    edits: [{ find: ' || one.priority - other.priority', plant: '' }],
  },
  {
    name: 'sql-budget-is-halved',
    description: 'A disk of four times the database refuses inserts, because the budget counts space twice.',
    source: 'Kontiki 0.5.0',
    file: 'src/sqlite/replica/disk-room.js',
    edits: [{ find: 'Math.min(budget,', plant: 'Math.min(budget / 2,' }],
  },
  {
    name: 'transaction-waits-half-its-time',
    description:
      'A transaction that waits behind others of its client fails with `SQLITE_BUSY` at half of `busyTimeoutMs`.',
    source: 'Kontiki 0.5.0',
    file: 'src/sqlite/database/client/ticket-limit.js',
    edits: [{ find: 'Math.max(0, deadline - calledAt)', plant: 'Math.max(0, deadline - calledAt) / 2' }],
  },
  {
    name: 'leader-is-unready-without-a-follower',
    description:
      'A leader fails its readiness probe while one follower lacks entries, although a majority serves.',
    source: 'docs/guide/service.md: probes and shutdown',
    file: 'src/node/status/status.js',
    edits: [
      {
        find: 'if (state.stall.storageStalled)',
        plant:
          'if (state.progress.some(({ matchIndex }) => matchIndex + 5 < state.commitIndex) || state.stall.storageStalled)',
      },
    ],
  },
];
