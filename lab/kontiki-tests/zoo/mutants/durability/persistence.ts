import type { Mutant } from '../../mutant.ts';

const STORE = 'src/level/level-store.js';
const TRANSACTION = 'src/level/transaction.js';
const STATE = 'src/node/persistence/persistent-state.js';
const REVIEW = 'a review of Kontiki';
const COMMIT = 'await this.#write(changes, { position });';

/** Bugs in persistent state machines: in Kontiki's side of the contract, and in the Level adapter. */
export const persistenceMutants: readonly Mutant[] = [
  {
    name: 'position-before-the-data',
    description: 'The position is stored before the data, so a crash between the two skips commands.',
    source: 'etcd #13766',
    file: STORE,
    edits: [{ find: COMMIT, plant: 'await this.#write([], { position }); await this.#write(changes, {});' }],
  },
  {
    name: 'position-after-the-data',
    description: 'The position is stored after the data, so a crash between the two applies commands twice.',
    source: 'dissertation 3.8',
    file: STORE,
    edits: [{ find: COMMIT, plant: 'await this.#write(changes, {}); await this.#write([], { position });' }],
  },
  {
    name: 'session-results-not-stored',
    description: 'A commit omits the results of sessions, so a retry after a restart is applied again.',
    source: 'dissertation 6.3',
    file: 'src/node/persistence/record-changes.js',
    edits: [{ find: 'this.#results.set(result.index, result);', plant: '' }],
  },
  {
    name: 'state-older-than-the-snapshot',
    description: 'A stored state that is older than the snapshot is taken to be the state of that snapshot.',
    source: 'dragonboat #156, #369',
    file: 'src/node/runtime/open-boot.js',
    edits: [
      {
        find: 'const isBehind = ',
        plant:
          'if (snapshot !== null && persistent?.takeRebuilt()?.reason === "behind") applier.resumeAt(snapshot);\nconst isBehind = ',
      },
    ],
  },
  {
    name: 'state-of-another-cluster',
    description: 'The state of the former cluster is kept after a restore from a backup, or a recovery.',
    source: 'etcd #16028',
    file: 'src/node/persistence/stored-state.js',
    edits: [{ find: 'position.cluster !== cluster)', plant: 'cluster === null)' }],
  },
  {
    name: 'compaction-before-the-sync',
    description: 'The log is compacted although the state machine has not synced the commands in it.',
    source: 'rqlite #2458, #2461',
    file: STATE,
    edits: [{ find: 'await this.sync();', plant: '' }],
  },
  {
    name: 'sync-of-one-log-file',
    description:
      "A synced write is taken to cover all earlier ones, although it covers only LevelDB's current log file.",
    source: 'LevelDB 1.20, DBImpl::MakeRoomForWrite',
    file: 'src/level/checked-database.js',
    edits: [{ find: 'root.compactRange === undefined', plant: 'true' }],
  },
  {
    name: 'gap-between-batches',
    description: 'A database that has lost a batch and kept later ones is trusted.',
    source: 'LevelDB 1.20, DBImpl::RecoverLogFile',
    file: STORE,
    edits: [{ find: 'await this.#readAll(heads)', plant: '(await this.#readAll(heads)).slice(-1)' }],
  },
  {
    name: 'io-error-refuses-a-command',
    description: 'A local read error refuses one command on one replica, instead of stopping that replica.',
    source: 'rqlite #536',
    file: TRANSACTION,
    edits: [{ find: 'this.#failure ??= { error };', plant: '' }],
  },
  {
    name: 'refusal-keeps-its-changes',
    description: 'The changes that a command made before it was refused are committed.',
    source: 'dissertation 3.1',
    file: TRANSACTION,
    edits: [
      {
        find: '#writes = new Map();',
        plant: 'get #writes() { return this.#base.uncommitted ?? new Map(); }',
      },
    ],
  },
  {
    name: 'restore-keeps-old-keys',
    description:
      'A restore writes the snapshot over the live state, so keys that the snapshot lacks survive.',
    source: 'paper 7',
    file: STORE,
    edits: [
      { find: 'const generation = this.#head.batches + 1;', plant: 'const { generation } = this.#head;' },
    ],
  },
  {
    name: 'orphan-discarded-at-open',
    description: 'A stored state beside an empty storage is discarded before the replica has reached a peer.',
    source: REVIEW,
    file: STATE,
    edits: [{ find: 'this.#orphaned = cause;', plant: 'await this.#replace(cause, true); return null;' }],
  },
  {
    name: 'orphan-counts-as-empty',
    description: 'A member with a stored state and an empty storage takes part in a bootstrap.',
    source: REVIEW,
    file: 'src/node/membership/cluster-startup.js',
    edits: [{ find: ' || Boolean(this.#boot.orphan)', plant: '' }],
  },
  {
    name: 'orphan-never-replaced',
    description: "A readmitted replica applies the leader's entries on top of its old state.",
    source: 'dissertation 3.8',
    file: STATE,
    edits: [
      { find: 'await this.#replace(cause, isOwn && position.index <= this.#leaderCommit);', plant: '' },
    ],
  },
  {
    name: 'discard-instead-of-quarantine',
    description: 'A damaged state, or that of another cluster, is deleted instead of being moved aside.',
    source: REVIEW,
    file: STATE,
    edits: [{ find: 'const keeps = !hasOtherCopy', plant: 'const keeps = false' }],
  },
  {
    name: 'restore-over-another-cluster',
    description: 'The snapshot of a restored cluster overwrites the later state of the former cluster.',
    source: REVIEW,
    file: STATE,
    edits: [
      { find: 'snapshotIndex > 0 && this.#hooks.quarantine === undefined', plant: 'snapshotIndex > 0' },
    ],
  },
  {
    name: 'damaged-log-counts-as-empty',
    description:
      'Members that lost their snapshots report empty logs, so a wiped bootstrap node makes them give up their logs.',
    source: REVIEW,
    file: 'src/node/membership/joining.js',
    edits: [{ find: 'lostEntries ? 1 : 0', plant: '0' }],
  },
];
