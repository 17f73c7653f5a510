import { StateMachineFailed } from '../../common/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import { type SliceClock, Slices } from '../../platform/slices.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Index, Position } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';
import type { RecoveredLog, StorageInstance } from '../../storage/contract.ts';
import { initialVersions } from '../../storage/library-format.ts';
import type { QuarantinedCopy } from '../../storage/local-files.ts';
import type { Emit } from '../base/events.ts';
import type { Persistence, StateOrphaned, StatePosition, StateRebuilt } from '../base/persistence.ts';
import { remedyOf } from '../base/remedy.ts';
import { type BootService, Change } from '../base/service.ts';
import type { RestoreMeta } from '../base/state-machine.ts';
import { unsettledAfter } from '../base/unsettled.ts';
import type { LibraryState } from '../snapshots/library-state.ts';
import type { SnapshotHead } from '../snapshots/snapshot-head.ts';
import { RecordChanges } from './record-changes.ts';
import { recordsOf } from './records.ts';
import {
  contradictionOf,
  describeOrphan,
  type FoundState,
  mismatch,
  orphanOf,
  type RebuildCause,
  readStoredState,
  whyRebuild,
} from './stored-state.ts';

/** How long a closing node waits for calls to the state machine before it closes the state machine anyway. */
const CALLS_END_WITHIN_MS = 5_000;

/**
 * Calls the hooks of a persistent state machine. Like the state machine, it survives a reopening of the storage.
 *
 * **Why a crash at any point is safe.** The stored state changes in three ways, and each is atomic: a commit, a
 * restore and a discard. Each leaves the data, Kontiki's records and the position of one and the same committed
 * entry, or nothing at all. A crash can lose only the latest of them, so it leaves a state that this replica once
 * had. On opening, `whyRebuild` keeps that state only if it is of this cluster and has reached the latest snapshot.
 * The log is never compacted beyond that snapshot, so the entries after the position can still be applied, each
 * once. The sessions come from the same commit as the data, so a retry finds its first result if and only if the
 * data has the command's effect. Any other state is replaced by the snapshot, or by the empty state if there is
 * none.
 *
 * **Why no last copy is deleted.** A state beside an empty storage is *orphaned*: the whole cluster may have lost its
 * storages, so it stays as it is until a leader sends this replica committed entries. It is discarded only if it
 * is of that leader's cluster, the leader has committed its position, and its log is not in quarantine. Every other
 * state is quarantined.
 *
 * A caller may get a result before its commit: the entry is in the Raft log, and is applied again after a crash.
 * Safety does not depend on `sync` either. It keeps the state from falling behind the snapshot, which would cost
 * a restore, and makes the state a second copy of the entries that compaction removes.
 */
export class PersistentState {
  /** True while the state machine holds uncommitted changes or an orphaned state. It must not be read then. */
  isUncommitted = false;
  readonly #hooks: Persistence;
  readonly #library: LibraryState;
  readonly #clock: SliceClock;
  readonly #changes: RecordChanges;
  readonly #isWanted: (entry: Entry) => boolean;
  #storage: Pick<StorageInstance, 'identity'> | null = null;
  #cluster: ClusterId | null = null;
  /** The result of `open`, until `resume` has used it. */
  #found: Promise<FoundState> | null = null;
  /** False until the first opening of the storage has decided what to do with the stored state. */
  hasResumed = false;
  #rebuilt: StateRebuilt | null = null;
  #orphaned: RebuildCause | null = null;
  /** The highest commit index that a leader of the orphaned state's cluster has sent. */
  #leaderCommit: Index = 0;
  /** The position at which the state was resumed, until the log is known to be committed that far. */
  #unconfirmed: StatePosition | null = null;
  /** Resolves when the latest call to `sync`, `restore`, `discard` or `quarantine` has ended. */
  #queue: Promise<unknown> = Promise.resolve();
  /** The outcome of the latest `sync`. It stays rejected once one has failed. */
  #synced: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** @param isWanted - Called once for each entry. Returns true if a snapshot may be taken right after it. */
  constructor(
    hooks: Persistence,
    library: LibraryState,
    clock: SliceClock,
    isWanted: (entry: Entry) => boolean,
  ) {
    this.#hooks = hooks;
    this.#library = library;
    this.#clock = clock;
    this.#changes = new RecordChanges(library);
    this.#isWanted = isWanted;
  }

  /** The stored state that waits for a cluster to admit this replica, if there is one. */
  get orphan(): StateOrphaned | null {
    return this.#orphaned === null ? null : orphanOf(this.#orphaned);
  }

  get isOrphaned(): boolean {
    return this.#orphaned !== null;
  }

  /** Sets the storage whose cluster id later positions get. Called for each opening of the storage. */
  use(storage: Pick<StorageInstance, 'identity'>): void {
    this.#storage = storage;
    this.#cluster = null;
  }

  /** Opens the state machine if necessary. Returns its stored index if that is one of `cluster`, and else 0. */
  async storedIndex(cluster: ClusterId | null): Promise<Index> {
    const found = await this.#open();
    return found.kind === 'intact' && found.position.cluster === cluster ? found.position.index : 0;
  }

  /**
   * Loads the library state from the stored records, or prepares the state machine for being rebuilt.
   *
   * @param isAlone - True if the options name no other replica from which the data could come.
   * @returns the position to continue from, or null if the state is empty or must be restored from the snapshot.
   * @throws StateMachineFailed
   */
  async resume(log: RecoveredLog, snapshotIndex: Index, isAlone: boolean): Promise<StatePosition | null> {
    // A quarantined replica may keep its cluster id, but it is a new server and must join with an empty state.
    const isEmpty = log.lastIndex === 0 && log.damage === null && snapshotIndex === 0;
    const found = await this.#open();
    this.#found = null;
    this.hasResumed = true;
    const cluster = this.#storage?.identity.clusterId ?? null;
    const cause = whyRebuild(found, isEmpty ? null : cluster, snapshotIndex, log.committed?.index ?? 0);
    if (cause !== null && isEmpty && found.kind !== 'empty') {
      if (isAlone && cluster === null)
        throw mismatch(`${describeOrphan(cause)}, and it knows of no other replica`);
      this.#orphaned = cause;
      this.isUncommitted = true;
    } else if (cause !== null && this.#isLeftToRestore(cause, snapshotIndex)) {
      this.#rebuilt = { ...cause, quarantinedIn: null };
    } else if (cause !== null) await this.#replace(cause, false);
    if (cause !== null) return null;
    if (found.kind !== 'intact') return null;
    const { position, head } = found;
    const refusal = this.#library.versions.refusalOf(
      'the stored state of entry',
      position.index,
      head.versions,
    );
    if (refusal !== null) throw refusal;
    await Slices.inBackground(this.#clock).complete(this.#library.load(head));
    this.#changes.markStored(position.index);
    this.#unconfirmed = position;
    return position;
  }

  /** Returns the service that checks the resumed position against the log, and reports a rebuild. */
  serviceFor(emit: Emit): BootService {
    return {
      watches: Change.log | Change.cluster,
      afterDrain: (state) => {
        this.confirm(state);
        // The event is delayed until here, because no listener can be attached while the node opens.
        const rebuilt = this.takeRebuilt();
        if (rebuilt !== null) emit('state-rebuilt', rebuilt);
        return false;
      },
    };
  }

  /** Inspects an incoming message for proof that the orphaned state can be rebuilt. */
  readonly orphanService: BootService = {
    receive: ({ clusterId, message }) => {
      if (message.kind === 'AppendEntries' && clusterId === this.#orphaned?.position?.cluster)
        this.#leaderCommit = Math.max(this.#leaderCommit, message.leaderCommit);
      return false;
    },
  };

  /**
   * Replaces the orphaned state with an empty one. Call it before the first entry or snapshot is applied.
   *
   * @throws StateMachineFailed
   */
  async replaceOrphan(): Promise<void> {
    const cause = this.#orphaned;
    if (cause === null) return;
    this.#orphaned = null;
    const { position } = cause;
    const { clusterId, putAside } = this.#storage?.identity ?? {};
    const isOwn = position !== null && position.cluster === clusterId && putAside === undefined;
    await this.#replace(cause, isOwn && position.index <= this.#leaderCommit);
    this.isUncommitted = false;
  }

  async quarantined(): Promise<readonly QuarantinedCopy[]> {
    return this.#hooks.quarantined?.() ?? [];
  }

  /** Returns the reason why the stored state was replaced, but only once. */
  takeRebuilt(): StateRebuilt | null {
    const rebuilt = this.#rebuilt;
    this.#rebuilt = null;
    return rebuilt;
  }

  /** @throws StateMachineFailed if the committed log contradicts the position at which the state was resumed. */
  confirm(state: RaftState): void {
    if (this.#unconfirmed === null) return;
    const error = contradictionOf(this.#unconfirmed, state);
    if (error !== null) throw error;
    if (state.settledIndex >= this.#unconfirmed.index) this.#unconfirmed = null;
  }

  /**
   * Called when the state machine has applied an entry, before any other component learns of it. Commits if the
   * state may be read before the next entry: at the end of a run of entries, at a no-op, which may be a
   * consistency check, and before a snapshot.
   *
   * @throws StateMachineFailed, synchronously or as a rejection.
   */
  afterEntry(entry: Entry, endsRun: boolean): void | Promise<void> {
    const isWanted = this.#isWanted(entry);
    // A state machine that waits for its lowest version to be activated still has its initial state. A stored
    // position would claim that it has the state of an earlier version.
    if (!this.#library.versions.isSupported) return this.#onCommitted();
    if (this.#isClosed) return;
    if (!isWanted && !endsRun && entry.kind !== 'noop' && this.#hooks.commitEveryEntry !== true)
      return this.#hooks.stage?.({
        position: this.#positionOf(entry),
        records: this.#changes.take(entry.index),
      });
    let outcome: void | Promise<void>;
    try {
      outcome = this.#hooks.commit({
        position: this.#positionOf(entry),
        records: this.#changes.take(entry.index),
      });
    } catch (cause) {
      throw hookFailed('commit', cause);
    }
    if (isPromiseLike(outcome)) {
      return Promise.resolve(outcome).then(this.#onCommitted, (cause: unknown) => {
        throw hookFailed('commit', cause);
      });
    }
    this.#onCommitted();
  }

  /** Called before the state machine applies an entry. If that fails, the state stays unreadable. */
  beforeEntry(): void {
    this.isUncommitted = true;
  }

  readonly #onCommitted = (): void => {
    this.isUncommitted = false;
  };

  /** Calls the state machine's `restore` with the position and records of a snapshot. */
  async restore(
    at: Position,
    head: SnapshotHead,
    restore: (meta: RestoreMeta) => void | Promise<void>,
    slices: Slices,
  ): Promise<void> {
    const version = (head.versions ?? initialVersions).stateMachine;
    const records = await slices.complete(recordsOf(head));
    await this.#inOrder(() => restore({ version, position: this.#positionOf(at), records }));
  }

  /** Called when the state machine and the library state both hold the snapshot of entry `index`. */
  afterRestore(index: Index): Promise<void> {
    this.#changes.markStored(index);
    this.#unconfirmed = null;
    return this.sync();
  }

  /**
   * Makes the commits so far durable.
   *
   * @throws StateMachineFailed
   */
  sync(): Promise<void> {
    // After a failed sync, a later success would not prove that the earlier writes reached the disk.
    this.#synced = this.#synced.then(() => this.#call('sync'));
    return this.#synced as Promise<void>;
  }

  /**
   * Yields the chunks of a snapshot, and syncs before they end. The storage completes the snapshot only then, so
   * no crash leaves the state behind that snapshot, and the log is compacted only after the sync.
   */
  async *syncAfter(
    chunks: AsyncIterable<Uint8Array>,
    onFailed: (error: unknown) => void,
  ): AsyncGenerator<Uint8Array> {
    yield* chunks;
    try {
      await this.sync();
    } catch (error) {
      onFailed(error);
      throw error;
    }
  }

  async discard(): Promise<void> {
    await this.#call('discard');
  }

  /**
   * Closes the state machine once the calls in progress have ended, or have taken too long. No other hook is
   * called from now on. Never rejects: the Raft log holds everything that a failed close may lose.
   */
  async close(clock: Clock, running: () => Promise<unknown>): Promise<void> {
    this.#isClosed = true;
    // The node may be closed from within a call, which is registered as running only when it returns.
    await Promise.resolve();
    await unsettledAfter(clock, CALLS_END_WITHIN_MS, { running: running(), queue: this.#queue });
    try {
      await this.#hooks.close();
    } catch {}
  }

  #open(): Promise<FoundState> {
    this.#found ??= readStoredState(this.#hooks, Slices.inBackground(this.#clock)).catch((cause: unknown) => {
      throw isInstance(cause, StateMachineFailed) ? cause : hookFailed('open', cause);
    });
    return this.#found;
  }

  /** A restore replaces the state, so one that is not quarantined stays until the snapshot is verified. */
  #isLeftToRestore({ reason }: RebuildCause, snapshotIndex: Index): boolean {
    if (reason === 'behind') return true;
    return reason === 'other-cluster' && snapshotIndex > 0 && this.#hooks.quarantine === undefined;
  }

  async #replace(cause: RebuildCause, hasOtherCopy: boolean): Promise<void> {
    const keeps = !hasOtherCopy && this.#hooks.quarantine !== undefined;
    const place = await this.#call(keeps ? 'quarantine' : 'discard');
    // A call is skipped once the node is closing.
    if (this.#isClosed && place === undefined) return;
    this.#rebuilt = { ...cause, quarantinedIn: keeps ? String(place) : null };
  }

  #call(name: 'sync' | 'discard' | 'quarantine'): Promise<unknown> {
    return this.#inOrder<unknown>(() => this.#hooks[name]?.()).catch((cause: unknown) => {
      throw isInstance(cause, StateMachineFailed) ? cause : hookFailed(name, cause);
    });
  }

  /** Runs one call at a time, because a restore or a discard may replace the files that a sync is using. */
  #inOrder<T>(call: () => T | Promise<T>): Promise<T | undefined> {
    const outcome = this.#queue.then(() => (this.#isClosed ? undefined : call()));
    this.#queue = outcome.catch(() => {});
    return outcome;
  }

  #positionOf({ index, term }: Position): StatePosition {
    this.#cluster ??= this.#storage?.identity.clusterId ?? null;
    if (this.#cluster === null)
      throw new Error(`entry ${index} is committed, but the storage has no cluster id`);
    return { index, term, cluster: this.#cluster };
  }
}

/** Whether the hook `commit` has thrown. It is the only hook whose failure a command can cause. */
export function isFailedCommit(error: unknown): error is StateMachineFailed {
  return failedCommits.has(Object(error));
}

const failedCommits = new WeakSet<object>();

function hookFailed(name: keyof Persistence, cause: unknown): StateMachineFailed {
  const remedy =
    remedyOf(cause) ??
    'This replica has stopped. Remove the cause, such as a full disk, and restart it; it continues from its last commit.';
  const message = `the state machine's persistence.${name}() failed: ${messageOf(cause)}. ${remedy}`;
  const error = new StateMachineFailed(message, { reason: 'persistence-failed', cause });
  if (name === 'commit') failedCommits.add(error);
  return error;
}
