import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';
import type { ApplyEffect, Effect, LoadEffect, LoadSnapshotEffect, WriteEffect } from '../../raft/effect.ts';
import { positionToSave } from '../../raft/log/committed-position.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { type SnapshotMeta, sameSnapshot } from '../../raft/log/snapshot.ts';
import { snapshotInTransfer } from '../../raft/replication/snapshot-transfer.ts';
import type { RaftState } from '../../raft/state.ts';
import type { WriteRequest } from '../../storage/contract.ts';
import { EntriesGone, SnapshotDamaged, SnapshotMismatch } from '../../storage/errors.ts';
import { groupSpaceOf } from '../../storage/local-files.ts';
import type { Applier } from '../apply/applier.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Consistency } from '../consistency/consistency.ts';
import { type StallLimits, StallWatch } from '../disk/stall-watch.ts';
import type { ApplyPace } from '../proposals/apply-pace.ts';
import type { LogHolds } from '../snapshots/log-holds.ts';
import { SnapshotContent } from '../snapshots/snapshot-content.ts';
import { SnapshotReceiver } from '../snapshots/snapshot-receiver.ts';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.ts';
import type { CommandProcess, NodePlugin } from './plugin.ts';

export interface EffectRunnerParts {
  readonly applier: Applier<unknown, unknown>;
  readonly plugin?: NodePlugin | undefined;
  readonly taker: SnapshotTaker;
  readonly consistency: Pick<Consistency, 'onSnapshotTaken' | 'onRestored' | 'monitor'>;
}

type StorageEffect = Exclude<Effect, { readonly kind: 'send' | 'event' | 'read-granted' }>;

/**
 * Executes the Raft core's storage and state machine effects, and reports their completion to the core. Each
 * boot (one opening of the storage) has its own runner, so completions from an old storage instance never
 * reach the next boot's core.
 */
export class EffectRunner implements BootService {
  readonly watches = Change.log | Change.cluster;
  /** Takes a snapshot that had to be postponed. The taker schedules it. */
  readonly snapshots: BootService = { afterDrain: () => this.#taker.afterDrain() };
  readonly #boot: Boot;
  readonly #applier: Applier<unknown, unknown>;
  readonly #taker: SnapshotTaker;
  readonly #consistency: EffectRunnerParts['consistency'];
  readonly #actions: BootActions;
  readonly #receiver: SnapshotReceiver;
  readonly #watch: StallWatch;
  readonly #pace: ApplyPace;
  readonly #holds: LogHolds;
  readonly #process: CommandProcess | undefined;
  /** The index of the committed position that the storage has. */
  #savedIndex: Index;
  /** Counts the snapshots taken, since a replacement can have the same metadata as the snapshot it replaces. */
  #takenCount = 0;

  constructor(
    boot: Boot,
    settings: StallLimits & { readonly clock: Clock },
    { applier, taker, consistency, plugin }: EffectRunnerParts,
    actions: BootActions,
    { pace, holds }: { readonly pace: ApplyPace; readonly holds: LogHolds },
  ) {
    this.#holds = holds;
    this.#boot = boot;
    this.#pace = pace;
    this.#applier = applier;
    this.#taker = taker;
    this.#process = plugin?.process;
    this.#consistency = consistency;
    // A definition's migration is one entry. A leader that handed over while it takes steps would find every member as busy.
    const progress = (): number =>
      applier.appliedIndex + (applier.isMigrating ? applier.steps : 0) + (this.#process?.progress() ?? 0);
    this.#watch = new StallWatch(settings.clock, settings, progress, {
      stalled: (what, forMs) => {
        if (actions.isOver()) return;
        actions.emit('stalled', { what, forMs });
        actions.input((now, core) => core.stalled(now, what));
      },
      resumed: (what) => {
        if (actions.isOver()) return;
        actions.emit('stall-ended', { what });
        actions.input((now, core) => core.unstalled(now, what));
      },
    });
    this.#actions = actions;
    this.#savedIndex = boot.log.recovered.committed?.index ?? 0;
    this.#receiver = this.#makeReceiver(settings.clock);
  }

  begin(): void {
    const { core, snapshots, restoredFrom, resumedAt = null, instance } = this.#boot;
    this.#process?.watch((isAwaited) => this.#watch.processProgressed(isAwaited));
    this.#retainSnapshots(() => snapshotsInUse(core.state));
    instance.failed.then((error) => this.#actions.storageFailed(error));
    if (restoredFrom !== null) this.#onRestored(restoredFrom);
    if (resumedAt !== null) {
      this.#taker.onResumed(resumedAt.index, core.state.snapshot?.index ?? 0);
      this.#consistency.monitor.onResumed(resumedAt);
    }
    this.#taker.begin({
      snapshots,
      core,
      taken: (meta, keepFrom) => {
        this.#takenCount += 1;
        this.#actions.observe({ kind: 'snapshot-stored', meta, origin: 'taken' });
        this.#consistency.onSnapshotTaken(meta);
        this.#actions.emit('snapshot-taken', meta);
        this.#holds.compact(meta, keepFrom);
      },
      postponed: () => this.#actions.schedule(this.snapshots),
      storageFailed: this.#actions.storageFailed,
    });
    this.#boot.log.onTooLong?.(() => {
      this.#holds.yield();
      this.#taker.shortenLog();
    });
    const { snapshot } = core.state;
    if (snapshot === null) return;
    if (this.#applier.persistent === null || restoredFrom !== null) this.#compactTo(snapshot);
    else this.#verifyAndCompactTo(snapshot).catch(this.#actions.stop);
  }

  /**
   * Reports a snapshot found at startup to the Raft core, so that the log is compacted now. Otherwise, after a
   * crash between storing a snapshot and compacting, the old entries would stay until the next snapshot.
   */
  #compactTo(snapshot: SnapshotMeta): void {
    this.#holds.compact(snapshot, this.#taker.keepFrom(snapshot.index));
  }

  /**
   * Verifies a snapshot that a persistent state machine did not need, so that the storage has not read it yet. The
   * first read of its content does that. A damaged snapshot is replaced, and the log is not compacted for it.
   */
  async #verifyAndCompactTo(snapshot: SnapshotMeta): Promise<void> {
    const takenBefore = this.#takenCount;
    try {
      await this.#boot.snapshots.read(snapshot, { offset: 0, length: 1 });
    } catch (error) {
      if (this.#actions.isOver() || error instanceof SnapshotMismatch) return;
      if (error instanceof SnapshotDamaged) this.#onDamaged(snapshot, error, takenBefore);
      else this.#actions.storageFailed(error);
      return;
    }
    if (this.#actions.isOver()) return;
    await this.#applier.persistent?.sync();
    if (this.#boot.core.state.snapshot === snapshot) this.#compactTo(snapshot);
  }

  /** Saves the committed position if it has advanced. */
  afterDrain(state: RaftState): boolean {
    if (state.settledIndex > this.#savedIndex) this.#saveCommitted(state.durable.index);
    return false;
  }

  /** Cancels the work in progress. Called when the storage is closed or has failed. */
  stop(): void {
    // The boot may end in the middle of a batch of effects, after some entries were applied.
    this.#saveApplied(this.#boot.core.state.durable.index);
    this.#taker.end();
    this.#retainSnapshots(() => []);
    this.#process?.watch(null);
    this.#watch.stop();
    this.#receiver.stop();
  }

  run(effect: StorageEffect): void {
    switch (effect.kind) {
      case 'write':
        this.#write(effect);
        break;
      case 'apply':
        this.#apply(effect);
        break;
      case 'load':
        this.#load(effect);
        break;
      case 'load-snapshot':
        this.#loadSnapshot(effect);
        break;
      case 'receive-snapshot':
        this.#receiver.receive(effect);
        break;
      case 'abandon-snapshot':
        this.#receiver.abandon(effect.transferId);
        break;
      case 'restore':
        this.#restore(effect.snapshot);
    }
  }

  #retainSnapshots(inUse: () => SnapshotMeta[]): void {
    const space = groupSpaceOf(this.#boot.snapshots);
    if (space !== undefined) space.snapshotsInUse = inUse;
  }

  #write(effect: WriteEffect): void {
    this.#actions.observe({ kind: 'write', write: effect });
    this.#watch.writeBegun();
    this.#boot.log.write(requestOf(effect)).then(
      () => {
        if (this.#actions.isOver()) {
          this.#onPersistedWhileClosing(effect);
          return;
        }
        this.#watch.writeEnded();
        this.#actions.observe({ kind: 'persisted', writeId: effect.writeId });
        this.#actions.input((now, core) => core.persisted(now, effect.writeId));
      },
      (error: unknown) => this.#actions.storageFailed(error),
    );
  }

  /**
   * Handles a write that a closing storage finished. Its entries may have been applied already, because other
   * replicas can commit them first, so the committed position must include them.
   */
  #onPersistedWhileClosing({ writeId }: WriteEffect): void {
    const write = this.#boot.core.state.writes.find((one) => one.writeId === writeId);
    if (write !== undefined) this.#saveApplied(write.endIndex);
  }

  /**
   * Saves the position as the boot ends, up to the entries that were passed to the state machine. The core may
   * have committed more since its last effects were executed, but no read or observer has seen that.
   */
  #saveApplied(durableIndex: Index): void {
    this.#saveCommitted(Math.min(durableIndex, this.#boot.core.state.applyingIndex));
  }

  #saveCommitted(durableIndex: Index): void {
    const position = positionToSave(this.#boot.core.state, durableIndex, this.#savedIndex);
    if (position === null) return;
    this.#savedIndex = position.index;
    try {
      this.#boot.log.saveCommitted?.(position);
    } catch (error) {
      this.#actions.storageFailed(error);
    }
  }

  #load({ loadId, from, to, bytesMax }: LoadEffect): void {
    const feed = (entries: readonly Entry[] | null): void =>
      this.#actions.input((now, core) => core.loaded(now, loadId, entries));
    this.#boot.log.read({ from, to, bytesMax }).then(feed, (error: unknown) => {
      // The entries were compacted after the Raft core asked to load them for a follower. Given null, the
      // core sends that follower a snapshot instead.
      if (error instanceof EntriesGone) feed(null);
      else this.#actions.storageFailed(error);
    });
  }

  /**
   * Reads a snapshot chunk for the core to send, and passes null to the core if the read fails. There are
   * three causes:
   *
   * - A newer snapshot has replaced this one. The core sends the newer one instead.
   * - The snapshot is corrupt or its file is gone. It is not sent, and the state machine, which holds all of its data, takes a
   *   new one.
   * - The entire storage has failed. The next write detects this.
   */
  #loadSnapshot({ loadId, snapshot, offset, length }: LoadSnapshotEffect): void {
    const feed = (bytes: Uint8Array | null): void =>
      this.#actions.input((now, core) => core.snapshotLoaded(now, loadId, bytes));
    // A diverged state must not spread. The peer waits for the next leader.
    if (this.#boot.core.state.stall.isolated) {
      feed(null);
      return;
    }
    const takenBefore = this.#takenCount;
    this.#boot.snapshots.read(snapshot, { offset, length }).then(
      // A short read is not a valid chunk of this snapshot.
      (bytes) => feed(bytes.length === Math.min(length, snapshot.size - offset) ? bytes : null),
      (error: unknown) => {
        if (this.#actions.isOver()) return;
        if (error instanceof SnapshotDamaged) this.#onDamaged(snapshot, error, takenBefore);
        // A storage that cannot even list its snapshots fails its next write.
        else if (error instanceof SnapshotMismatch) {
          this.#replaceIfLost(snapshot, error, takenBefore).catch(() => {});
        }
        feed(null);
      },
    );
  }

  /** The storage no longer has `snapshot`. That is damage, unless another snapshot has taken its place. */
  async #replaceIfLost(
    snapshot: SnapshotMeta,
    { message }: SnapshotMismatch,
    takenBefore: number,
  ): Promise<void> {
    const latest = await this.#boot.snapshots.latest();
    const isSuperseded = latest !== null && latest.index >= snapshot.index && !sameSnapshot(latest, snapshot);
    if (isSuperseded || this.#actions.isOver()) return;
    this.#onDamaged(snapshot, new SnapshotDamaged(`the latest snapshot is lost: ${message}`), takenBefore);
  }

  /** @param takenBefore - The value of `#takenCount` when the failed read began. */
  #onDamaged({ index, term }: SnapshotMeta, error: SnapshotDamaged, takenBefore: number): void {
    // The snapshot was replaced during the read. If its replacement is damaged too, the next read finds that.
    if (takenBefore !== this.#takenCount) return;
    const { snapshot } = this.#boot.core.state;
    // A newer snapshot exists and is sent from now on, so the damaged one needs no replacement.
    if (snapshot === null || snapshot.index > index) return;
    const { isNew, isPossible } = this.#taker.replace();
    if (isNew) this.#actions.emit('snapshot-damaged', { index, term, error, isReplaced: isPossible });
  }

  #apply({ from, to }: ApplyEffect): void {
    this.#applier.persistent?.confirm(this.#boot.core.state);
    this.#replaceOrphan();
    this.#pace.onBatchBegun();
    const cached = this.#boot.core.cachedEntries(from, to);
    if (cached === null) {
      this.#applyFromStorage(from, to);
      return;
    }
    // A follower learns of a commit in the message that carries the next entries, and the leader is waiting
    // for those to be written. So start that disk write before applying the committed entries.
    const { role, writes } = this.#boot.core.state;
    const writesFirst = role !== 'leader' && writes.length > 0 && cached.length >= sizes.deferApplyEntriesMin;
    const outcome = writesFirst ? this.#applier.applySoon(cached) : this.#applier.apply(cached);
    if (outcome === undefined) {
      this.#applied(to);
      return;
    }
    this.#watch.applyBegun();
    this.#pace.onBatchPending();
    outcome.then(
      () => {
        this.#watch.applyEnded();
        this.#applied(to);
      },
      (error: unknown) => this.#actions.stop(error),
    );
  }

  #replaceOrphan(): void {
    const { persistent } = this.#applier;
    if (persistent?.isOrphaned === true)
      this.#applier.pauseUntil(persistent.replaceOrphan().catch(this.#actions.stop));
  }

  async #applyFromStorage(from: number, to: number): Promise<void> {
    const { applyBytesMax: bytesMax } = this.#boot.core.state.options;
    this.#pace.onBatchPending();
    for (let next = from; next <= to;) {
      let entries: Entry[];
      try {
        entries = await this.#boot.log.read({ from: next, to, bytesMax });
      } catch (error) {
        this.#actions.storageFailed(error);
        return;
      }
      // If the storage failed during the read, stop here. The new Raft core created on reopening requests the
      // remaining entries itself.
      if (this.#actions.isOver()) return;
      this.#watch.applyBegun();
      try {
        await this.#applier.apply(entries);
      } catch (error) {
        this.#actions.stop(error);
        return;
      }
      this.#watch.applyEnded();
      next += entries.length;
    }
    this.#applied(to);
  }

  #applied(to: number): void {
    this.#actions.input((now, core) => {
      core.applied(now, to);
      this.#pace.onBatchEnded(now);
    });
  }

  async #restore(snapshot: SnapshotMeta): Promise<void> {
    const { core, snapshots } = this.#boot;
    this.#pace.reset();
    const content = new SnapshotContent(snapshots, snapshot, core.state.options.snapshotChunkBytes);
    this.#replaceOrphan();
    await this.#applier.idle();
    if (this.#actions.isOver()) return;
    try {
      await this.#applier.restore(snapshot, content);
    } catch (error) {
      // If the snapshot could not be read, reopen the storage and restore the state machine from what it
      // holds. Reopening skips a damaged snapshot and treats the entries that it covered as missing from the
      // log, to be repaired from other replicas (docs/internals/decisions/0010).
      if (content.failure !== null) this.#actions.storageFailed(error);
      else this.#actions.stop(error);
      return;
    }
    // The restore is left incomplete if the node stopped in the meantime.
    if (this.#applier.appliedIndex < snapshot.index) return;
    this.#onRestored(snapshot);
    this.#actions.input((now) => core.restored(now, snapshot.index));
  }

  #onRestored(meta: SnapshotMeta): void {
    this.#taker.onRestored(meta);
    this.#consistency.onRestored(meta);
    this.#actions.observe({ kind: 'restored', meta });
  }

  #makeReceiver(clock: Clock): SnapshotReceiver {
    const { snapshots } = this.#boot;
    return new SnapshotReceiver(snapshots, clock, {
      written: (transferId, offset) =>
        this.#actions.input((now, core) => core.snapshotWritten(now, transferId, offset)),
      stored: (transferId, meta) => {
        this.#actions.observe({ kind: 'snapshot-stored', meta, origin: 'received' });
        this.#actions.input((now, core) => core.snapshotStored(now, transferId));
      },
      failed: ({ index }, error) =>
        this.#actions.emit('snapshot-failed', { index, origin: 'received', error }),
      discarded: (transferId) => this.#actions.input((now, core) => core.snapshotFailed(now, transferId)),
      storageFailed: this.#actions.storageFailed,
    });
  }
}

function requestOf(effect: WriteEffect): WriteRequest {
  const { writeId, hardState, cutFrom, floor, entries } = effect;
  // Fast path for a write that has only entries, as nearly all do: build the object directly, because V8 is
  // slow at copying an object while omitting a field.
  if (hardState === undefined && cutFrom === undefined && floor === undefined) return { writeId, entries };
  const { kind: _, ...request } = effect;
  return request;
}

function snapshotsInUse(state: RaftState): SnapshotMeta[] {
  const sent = state.progress.flatMap((peer) => snapshotInTransfer(state, peer) ?? []);
  return state.restoring === null ? sent : [...sent, state.restoring];
}
