import type { Mutant } from '../../mutant.ts';

/** Needless refusals and outages. None of them loses a write. */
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
    file: 'src/node/proposals/proposal-gate.js',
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
  {
    name: 'drained-socket-stays-idle',
    description: 'A socket that has drained gets the rest of its send queue only with the next frame.',
    source: 'A lost wake-up that only a long queue reaches',
    file: 'src/transport/tcp/framed-socket.js',
    edits: [{ find: "'drain', () => {\n            this.#flush();", plant: "'drain', () => {" }],
  },
  {
    name: 'reopening-forgets-reads',
    description: 'The reads that arrive while a storage is being reopened wait until they time out.',
    source: 'A lost wake-up that only a patient caller notices',
    testOnly: true,
    file: 'src/node/reads/read-queue.js',
    edits: [
      {
        find: '[...this.#requested.values(), ...this.#unrequested];',
        plant: '[...this.#requested.values()];',
      },
    ],
  },
  {
    name: 'compaction-outruns-a-follower',
    description:
      'A leader compacts the entries after a snapshot in transfer, so under load its follower needs one snapshot after another.',
    source: 'docs/reference/guarantees.md: writes outrun a snapshot transfer',
    testOnly: true,
    file: 'src/raft/log/compaction.js',
    edits: [{ find: 'from >= minIndex && from < index', plant: 'false' }],
  },
  {
    name: 'one-follower-keeps-a-leader',
    description:
      'A leader of five stays while it reaches one follower, which then withholds the vote that the others need.',
    source: 'dissertation 6.2',
    testOnly: true,
    file: 'src/raft/election/check-quorum.js',
    edits: [
      {
        find: 'const isAnsweredLate =',
        plant: `if (state.progress.some(({ member }) => isStillHeard(state, member))) {
        state.timers.quorum = state.now + state.options.electionTimeoutMinMs;
        return;
    }
    const isAnsweredLate =`,
      },
    ],
  },
];
