import type { ClusterId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { QuarantinedCopy } from '../../storage/local-files.ts';

/** Identifies the last log entry that a persistent state reflects. */
export interface StatePosition {
  readonly index: Index;
  readonly term: Term;
  /** The cluster whose log holds the entry. `kontiki restore` and `kontiki recover` create a new cluster. */
  readonly cluster: ClusterId;
}

/** The data that a persistent state machine stores in the same transaction as its own changes. */
export interface StateCommit {
  readonly position: StatePosition;
  /**
   * The changes to Kontiki's own replicated state, such as client sessions. Bytes replace the record with that
   * key, and null deletes it, if it exists. Keys are printable ASCII, and the bytes are opaque.
   */
  readonly records: ReadonlyMap<string, Uint8Array | null>;
}

/** The position and records that the last surviving commit or restore left. */
export interface StoredState {
  readonly position: StatePosition;
  /** All records, in any order. Kontiki reads them before it calls any other method. */
  readonly records: Iterable<readonly [string, Uint8Array]> | AsyncIterable<readonly [string, Uint8Array]>;
}

/**
 * The hooks of a state machine that keeps its state on disk: `stateMachine[hooks].persistence`. After a restart,
 * Kontiki applies only the entries that follow the stored position. An error from any of these methods stops the
 * replica, except `StateDamaged` from `open`.
 */
export interface Persistence {
  /**
   * Opens the state. It is called once, before any other method of the state machine.
   *
   * @returns null if nothing was ever committed.
   * @throws StateDamaged if the files are corrupt. Kontiki then quarantines the state and rebuilds it.
   */
  open(): StoredState | null | Promise<StoredState | null>;
  /**
   * Atomically stores the position, the records, and every change that the state machine made since the last
   * commit. It need not sync: a crash may lose the latest commits, but only whole ones, and none before a commit
   * that survives. Kontiki commits before it calls `query`, `snapshot`, `restore`, `digest` or `sync`.
   */
  commit(commit: StateCommit): void | Promise<void>;
  /**
   * Called instead of `commit` after the other entries of a batch, with their positions and records. The next
   * `commit` does not repeat those records. A state machine can thus commit the earlier entries by itself, when it
   * finds that a command needs a transaction of its own.
   */
  stage?(commit: StateCommit): void;
  /** If true, `commit` is called after every entry. By default, it is called once for a batch of entries. */
  readonly commitEveryEntry?: boolean;
  /**
   * Makes every earlier commit and restore durable. Kontiki waits for it before it compacts the log. Later
   * commands may be applied and committed while it is pending.
   */
  sync(): void | Promise<void>;
  /**
   * Replaces the data, the position and the records with an empty state that is open. It is also called after
   * `open` has thrown `StateDamaged`.
   */
  discard(): void | Promise<void>;
  /**
   * Like `discard`, but keeps the old files, and returns where they are. It is called instead of `discard` if the
   * state may be the only copy of its data, because it is damaged, belongs to another cluster, or its log is quarantined.
   */
  quarantine?(): string | Promise<string>;
  /** Lists the states that `quarantine` has kept and that still exist, for the status and metrics. It may be called at any time. */
  quarantined?(): Promise<readonly QuarantinedCopy[]>;
  /**
   * Releases the state, and drops the changes that were not committed. It is called once, however the node ends,
   * and also if `open` failed.
   */
  close(): void | Promise<void>;
}

/** Explains why a persistent state machine's stored state was replaced. */
export interface StateRebuilt {
  /**
   * - `damaged`: `open` threw `StateDamaged`, or the position or one of Kontiki's records is corrupt.
   * - `other-cluster`: the state belongs to another cluster, for example after a restore from a backup.
   * - `empty-storage`: the replica's storage is new, wiped or quarantined.
   * - `behind`: the state is empty, or older than the latest snapshot.
   */
  readonly reason: 'damaged' | 'other-cluster' | 'empty-storage' | 'behind';
  /** The position of the replaced state, or null if it had none or was damaged. */
  readonly position: StatePosition | null;
  readonly why: string;
  /** Where the replaced state is kept, or null if it was not quarantined. */
  readonly quarantinedIn: string | null;
}

/** Reports a stored state beside an empty storage. The replica leaves it unchanged until a cluster admits it. */
export interface StateOrphaned {
  /** The position of the state, or null if it is damaged. */
  readonly position: StatePosition | null;
  /** A description of the state, and of what the operator can do. */
  readonly report: string;
}
