import type { FailedSnapshots } from '../../common/status/node-status.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { entryBytes } from '../../raft/log/entry-size.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Raft } from '../../raft/raft.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { isDiskFull } from '../../storage/disk/refusals.ts';
import { SnapshotMismatch } from '../../storage/errors.ts';
import { KEEP_ENTRIES, type SnapshotPolicy } from './snapshot-policy.ts';
import { SnapshotSource } from './snapshot-source.ts';

/** The storage, core and callbacks that `SnapshotTaker` uses during one boot (one opening of the storage). */
export interface SnapshotTakerBoot {
  readonly snapshots: Pick<SnapshotStorage, 'write'>;
  readonly core: Pick<Raft, 'state' | 'configurationAt' | 'termAt'>;
  /** Called when a snapshot is durable. The log must keep the entries from `keepFrom` on. */
  taken(meta: SnapshotMeta, keepFrom: Index): void;
  /** Called when a snapshot is wanted, but may have to wait. `afterDrain` tries again. */
  postponed?(): void;
  storageFailed(error: unknown): void;
}

/** The part of a `NodePlugin` that concerns snapshots. */
export interface SnapshotGuard {
  /** Whether the state can grow so large that the default policy must scale with it. */
  readonly growsLarge?: boolean;
  /** Returns the index of the last entry that other code could not replay, so that a snapshot must replace it, or 0. */
  requiredIndex?(): Index;
  /**
   * Passes on the chunks of a snapshot that is being stored, and fails as soon as the rest would not fit. A budget of disk space can
   * admit a state that a minority has no room to snapshot, and the storage does not know the size of the rest.
   */
  whileFitting?(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  /** Whether an error says only that the snapshot was interrupted, so that another can begin at once. */
  isInterruption?(error: unknown): boolean;
  readonly pause?: SnapshotPause | undefined;
}

export interface SnapshotPause {
  onApplied(entry: Entry): void;
  /** Returns whether a snapshot of this index must wait. `retry` is called if no entry ends the wait. */
  postpones(index: Index, retry: () => void): boolean;
  onSnapshotBegun(index: Index, written: Promise<void>): void;
  stop(): void;
}

/** A snapshot that was interrupted this often in a row may be the cause. */
const INTERRUPTIONS_MAX = 5;

interface SnapshotWaiter {
  resolve(meta: SnapshotMeta | null): void;
  reject(error: unknown): void;
}

interface Writing {
  readonly index: Index;
  readonly source: SnapshotSource;
  /** True if the snapshot policy requested this snapshot, false if only callers of `take()` did. */
  readonly isDue: boolean;
  readonly waiters: readonly SnapshotWaiter[];
}

/**
 * Takes snapshots of the running state machine. `snapshot()` is called between two commands, right after the
 * last entry that it covers. Its chunks are written while further entries are applied, one snapshot at a
 * time. A trigger is remembered if it cannot be acted on at once, because another snapshot is being written
 * or the storage is being reopened. If the state machine fails to produce a snapshot, or the disk has no room
 * for it, it is retried after a number of entries that doubles each time, or when the next one is due.
 */
export class SnapshotTaker {
  guard: SnapshotGuard | undefined;
  /** The snapshots that have failed since the last one succeeded, or null if none has. */
  failures: FailedSnapshots | null = null;
  /** The size in the log of all entries that this process has applied. */
  appliedBytes = 0;
  readonly #snapshot: (() => Iterable<Uint8Array> | AsyncIterable<Uint8Array>) | null;
  readonly #policy: SnapshotPolicy;
  readonly #applied: () => { readonly index: Index; readonly midCommand: boolean };
  readonly #failed: (index: Index, error: unknown) => void;
  readonly #obsoleteIndex: () => Index;
  #boot: SnapshotTakerBoot | null = null;
  #writing: Writing | null = null;
  /** True if the policy has requested a snapshot that has not been started yet. */
  #isDue = false;
  /** True if the latest snapshot is damaged. The next one replaces it, even if it has the same index. */
  #replaces = false;
  /** True if the next snapshot must be taken even if the latest one has the same index. */
  #mustBeFresh = false;
  #isPaused = false;
  /** Settles when the latest write of a snapshot has ended. */
  #written: Promise<void> = Promise.resolve();
  /** The applied index at which a failed snapshot is retried, or null if no retry is pending. */
  #retryAt: Index | null = null;
  #retryAfterEntries = 1;
  #interruptions = 0;
  /**
   * The index of the last snapshot that the storage rejected because it already had a later one, or another
   * at that index. A second rejection at this index counts as a failure. Reset when a snapshot succeeds.
   */
  #supersededAt: Index | null = null;
  /** The callers waiting for the next snapshot. */
  #waiters: SnapshotWaiter[] = [];
  /** The index of the last snapshot that was started or installed. */
  #sinceIndex: Index = 0;
  #bytesSince = 0;
  /** True if `#bytesSince` lacks the entries that a persistent state machine applied before a restart. */
  #hasUncountedBytes = false;
  /** True if `isWantedAfter` has already shown the entry that is being applied to the policy. */
  #isCounted = false;

  /**
   * @param snapshot - The state machine's `snapshot()`, or null if it has none, in which case no snapshot is
   *   ever taken.
   * @param obsoleteIndex - Returns the last applied entry that a new member could not replay. A snapshot replaces the
   *   log up to there, whatever the policy says.
   */
  constructor(
    snapshot: (() => Iterable<Uint8Array> | AsyncIterable<Uint8Array>) | null,
    policy: SnapshotPolicy,
    applied: () => { readonly index: Index; readonly midCommand: boolean },
    failed: (index: Index, error: unknown) => void,
    obsoleteIndex: () => Index = () => 0,
  ) {
    this.#obsoleteIndex = obsoleteIndex;
    this.#snapshot = snapshot;
    this.#policy = policy;
    this.#applied = applied;
    this.#failed = (index, error) => {
      this.failures = { count: (this.failures?.count ?? 0) + 1, message: messageOf(error) };
      failed(index, error);
    };
  }

  get isWriting(): boolean {
    return this.#writing !== null;
  }

  /** Resolves when the snapshot that is being written has ended. Undefined if there is none. */
  get inProgress(): Promise<void> | undefined {
    return this.isWriting ? this.#written : undefined;
  }

  /** Returns the index of the first entry that the log keeps after a snapshot at `index`. */
  keepFrom(index: Index): Index {
    return Math.max(this.lowestKept(index), index - (this.#policy.keepEntries ?? KEEP_ENTRIES) + 1);
  }

  /** Returns the first entry that the log may keep for any purpose after a snapshot at `index`. */
  lowestKept(index: Index): Index {
    return Math.min(index, this.#obsoleteIndex()) + 1;
  }

  begin(boot: SnapshotTakerBoot): void {
    this.#boot = boot;
    // Each opening of the storage verifies the latest snapshot in full, so cancel any pending replacement of a
    // snapshot that was reported as damaged.
    this.#replaces = false;
    this.#takeIfPossible();
  }

  /**
   * Called when the storage closes. A snapshot that was being written is taken again after the storage
   * reopens.
   */
  end(): void {
    this.#boot = null;
    this.guard?.pause?.stop();
    if (this.#writing === null) return;
    const { source, isDue, waiters } = this.#writing;
    source.cancel();
    if (isDue) this.#isDue = true;
    this.#waiters.unshift(...waiters);
    this.#writing = null;
  }

  /** Called when the node stops. Rejects all waiting callers with `error`. */
  stop(error: unknown): void {
    this.end();
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
  }

  /** Called after each entry is applied and before the next one starts. */
  onApplied(entry: Entry): void {
    if (this.#snapshot === null) return;
    this.guard?.pause?.onApplied(entry);
    if (!this.#isCounted) this.#count(entry.index, entryBytes(entry));
    this.#isCounted = false;
    this.#takeIfPossible();
  }

  /**
   * Returns whether `onApplied` may take a snapshot when it is next called, with this entry. A persistent state
   * machine must commit before that.
   */
  isWantedAfter(entry: Entry): boolean {
    if (this.#snapshot === null) return false;
    this.#count(entry.index, entryBytes(entry));
    this.#isCounted = true;
    return (this.#isDue || this.#waiters.length > 0) && this.#writing === null && !this.#isPaused;
  }

  /** Called when a persistent state machine has opened at `index`, which is not before the latest snapshot. */
  onResumed(index: Index, snapshotIndex: Index): void {
    this.#sinceIndex = snapshotIndex;
    this.#hasUncountedBytes = index > snapshotIndex;
    // A crash may have interrupted a snapshot, and the entry that made it due is not applied again.
    if (this.#snapshot === null) return;
    for (let at = snapshotIndex + 1; at <= index && !this.#isDue; at += 1) this.#count(at, 0);
  }

  #count(index: Index, bytes: number): void {
    this.#bytesSince += bytes;
    this.appliedBytes += bytes;
    try {
      const at = {
        index,
        entriesSince: index - this.#sinceIndex,
        bytesSince: this.#bytesSince,
        entryBytes: bytes,
        snapshotBytes: this.#boot?.core.state.snapshot?.size ?? 0,
        isWriting: this.#writing !== null,
      };
      if (this.#policy.due(at)) this.#isDue = true;
    } catch (error) {
      this.#failed(index, error);
    }
    if (this.#retryAt !== null && index >= this.#retryAt) this.#isDue = true;
    if (this.#sinceIndex < this.#obsoleteIndex() && this.#obsoleteIndex() <= index) this.#isDue = true;
  }

  /**
   * Replaces the latest snapshot, which was found to be corrupt. A new one is taken at once at the same index
   * or a later one, since the state machine still contains everything that the old one held.
   *
   * @returns Whether this is the first report of the damage, and whether the state machine can take
   *   snapshots.
   */
  replace(): { readonly isNew: boolean; readonly isPossible: boolean } {
    const isNew = !this.#replaces;
    this.#replaces = true;
    if (isNew) this.#isDue = true;
    this.#takeIfPossible();
    return { isNew, isPossible: this.#snapshot !== null };
  }

  /** Takes a requested snapshot that had to be postponed, if it is now possible. */
  afterDrain(): boolean {
    this.#takeIfPossible();
    return false;
  }

  /**
   * Called when the state machine is known to match this stored snapshot, for example after restoring it. No
   * new snapshot is then needed, so all pending requests for one resolve with this one.
   */
  onRestored(meta: SnapshotMeta): void {
    this.#sinceIndex = meta.index;
    this.#bytesSince = 0;
    this.#hasUncountedBytes = false;
    this.#isDue = false;
    this.#replaces = false;
    this.#resetFailures();
    for (const waiter of this.#waiters.splice(0)) waiter.resolve(meta);
  }

  /** Takes a snapshot because the log takes too much memory, unless the log would keep all entries since the last one. */
  shortenLog(): void {
    if (
      this.#snapshot === null ||
      this.isWriting ||
      this.keepFrom(this.#applied().index) <= this.#sinceIndex + 1
    )
      return;
    this.#isDue = true;
    this.#boot?.postponed?.();
  }

  /**
   * Takes a snapshot to free space on a nearly full disk, by letting the log be compacted. It does so only if
   * the entries applied since the previous snapshot take more bytes than that snapshot, and the free space is
   * at least twice that snapshot's size. If the size of those entries is unknown, it tries once. It also retries a
   * snapshot that has failed, because no more entries will arrive to trigger that.
   */
  freeSpace(freeBytes: number): void {
    const size = this.#boot?.core.state.snapshot?.size ?? Number.POSITIVE_INFINITY;
    const isWorthwhile = (size < this.#bytesSince || this.#hasUncountedBytes) && 2 * size <= freeBytes;
    if (!isWorthwhile && this.#retryAt === null) return;
    this.#isDue = true;
    this.#takeIfPossible();
  }

  /**
   * Takes a snapshot now and resolves once it is durable. Resolves to null if nothing has been applied or the
   * state machine has no `snapshot()`.
   */
  take(): Promise<SnapshotMeta | null> {
    if (this.#snapshot === null || this.#applied().index === 0) return Promise.resolve(null);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#takeIfPossible();
    });
  }

  /** Like `take`, but never resolves with an earlier snapshot, since the state may have changed from outside. */
  takeFresh(): Promise<SnapshotMeta | null> {
    this.#mustBeFresh = true;
    return this.take();
  }

  /** Postpones all snapshots until `resume`. Resolves once none is being written. */
  pause(): Promise<void> {
    this.#isPaused = true;
    return this.#written;
  }

  resume(): void {
    this.#isPaused = false;
    this.#takeIfPossible();
  }

  #takeIfPossible(): void {
    const boot = this.#boot;
    if (!this.#isDue && this.#waiters.length === 0) return;
    boot?.postponed?.();
    if (boot === null || this.#writing !== null || this.#snapshot === null || this.#isPaused) return;
    const { index, midCommand } = this.#applied();
    if (midCommand || index === 0) return;
    const { state } = boot.core;
    const { snapshot } = state;
    const mayRetake = this.#replaces || this.#mustBeFresh;
    if (snapshot !== null && index <= snapshot.index && !(mayRetake && index === snapshot.index)) {
      // The stored snapshot is up to date, so resolve the callers of `take()` with it, unless it is damaged.
      if (!mayRetake) this.onRestored(snapshot);
      return;
    }
    // After the storage is reopened, the log may not yet reach the applied index, or may have other entries
    // there. The term and configuration at that index are then unknown, so wait for the next applied entry.
    const term = index <= state.settledIndex && state.restoring === null ? boot.core.termAt(index) : null;
    if (term === null || this.guard?.pause?.postpones(index, () => this.#takeIfPossible())) return;

    const isDue = this.#isDue || this.#retryAt !== null;
    this.#isDue = false;
    this.#mustBeFresh = false;
    this.#retryAt = null;
    this.#sinceIndex = index;
    this.#bytesSince = 0;
    this.#hasUncountedBytes = false;
    const waiters = this.#waiters.splice(0);
    let source: SnapshotSource;
    try {
      source = new SnapshotSource(this.#snapshot());
    } catch (error) {
      this.#onFailed({ index, isDue, waiters }, error);
      return;
    }
    const writing: Writing = { index, source, isDue, waiters };
    this.#writing = writing;
    const at = { index, term, configuration: boot.core.configurationAt(index) };
    this.#written = boot.snapshots.write(at, source).then(
      (meta) => {
        if (this.#finishIfCurrent(writing)) this.#onTaken(boot, waiters, meta);
      },
      (error: unknown) => this.#onNotWritten(boot, writing, error),
    );
    this.guard?.pause?.onSnapshotBegun(index, this.#written);
  }

  #onTaken(boot: SnapshotTakerBoot, waiters: readonly SnapshotWaiter[], meta: SnapshotMeta): void {
    this.#replaces = false;
    this.#resetFailures();
    boot.taken(meta, this.keepFrom(meta.index));
    for (const waiter of waiters) waiter.resolve(meta);
    this.#takeIfPossible();
  }

  #onNotWritten(boot: SnapshotTakerBoot, writing: Writing, error: unknown): void {
    const { source, index } = writing;
    // Restoring a later snapshot may close the files that this one was reading, which is no failure.
    const isSuperseded = (boot.core.state.snapshot?.index ?? 0) > index;
    // A lack of space has cost only the unfinished file. Reopening the storage would repeat the snapshot at once.
    const failure = source.failure ?? (isDiskFull(error) ? { error } : null);
    if (failure !== null && !isSuperseded) {
      if (!this.#finishIfCurrent(writing)) return;
      this.#onFailed(writing, failure.error);
      this.#takeIfPossible();
    } else if (failure === null && !(error instanceof SnapshotMismatch)) {
      // The storage failed. Leave `#writing` set: closing the storage calls `end`, which requeues this
      // snapshot and its waiting callers for after the reopening.
      if (this.#writing === writing) boot.storageFailed(error);
    } else if (this.#finishIfCurrent(writing)) {
      // `SnapshotMismatch` means that the storage already has a later snapshot, or another at this index.
      // Requeue the waiting callers so that they get that one. A second mismatch in a row at the same index
      // means that no such snapshot turned up, so it counts as a failure.
      if (this.#supersededAt === index) this.#onFailed(writing, error);
      else this.#waiters.unshift(...writing.waiters);
      this.#supersededAt = index;
      this.#takeIfPossible();
    }
  }

  /**
   * Handles a failed snapshot. The callers of `take()` are rejected, and may try again. A snapshot that the
   * policy requested is retried automatically.
   */
  #onFailed({ index, isDue, waiters }: Omit<Writing, 'source'>, error: unknown): void {
    if (this.guard?.isInterruption?.(error) && ++this.#interruptions < INTERRUPTIONS_MAX) {
      this.#isDue ||= isDue;
      this.#mustBeFresh = true;
      this.#waiters.unshift(...waiters);
      return;
    }
    this.#interruptions = 0;
    if (isDue) {
      this.#retryAt = this.#applied().index + this.#retryAfterEntries;
      this.#retryAfterEntries *= 2;
    }
    this.#failed(index, error);
    for (const waiter of waiters) waiter.reject(error);
  }

  #resetFailures(): void {
    this.failures = null;
    this.#interruptions = 0;
    this.#retryAt = null;
    this.#retryAfterEntries = 1;
    this.#supersededAt = null;
  }

  /**
   * Marks the given snapshot write as finished, if it is still the current one.
   *
   * @returns False if the storage was closed during the write, so its outcome must be ignored.
   */
  #finishIfCurrent(writing: Writing): boolean {
    if (this.#writing !== writing) return false;
    this.#writing = null;
    return true;
  }
}
