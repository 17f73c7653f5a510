import { BackupFailed, Closed, InvalidOptions, Retired } from '../../common/errors.ts';
import { unlessAborted } from '../../platform/on-abort.ts';
import { asError } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { type DirectoryLoss, localFilesOf } from '../../storage/local-files.ts';
import { REGISTRY } from '../../storage/log-records.ts';
import type { LocalEndpoint } from '../../transport/contract.ts';
import type { ElectionTimeouts } from '../../transport/node-hooks.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { PendingRequests } from '../base/pending-requests.ts';
import { unsettledAfter } from '../base/unsettled.ts';
import { StorageReopening } from '../disk/storage-reopening.ts';
import { startupProblems } from '../membership/address-checks.ts';
import type { LoneVoter } from '../membership/lone-voter.ts';
import { otherGroupProblems } from '../membership/other-group.ts';
import { ReceivedEntries } from '../proposals/received-entries.ts';
import { LostDirectory } from '../repair/lost-directory.ts';
import { RecurringDamage } from '../repair/recurring-damage.ts';
import { type FreshStart, openBoot } from './open-boot.ts';
import { quiescentReplica } from './quiescent-replica.ts';
import type { Replica, ReplicaParts, ReplicaSettings } from './replica.ts';
import { RunningBoot } from './running-boot.ts';

/** How long a closing node waits for its transport and storage to close. */
const CLOSE_WITHIN_MS = 10_000;

interface LifecycleParts extends ReplicaParts {
  readonly lone: LoneVoter;
  readonly replica: Replica;
  readonly pending: PendingRequests;
  readonly subscriptions: { update(): void; whenEnded(): Promise<void> | undefined };
}

/**
 * Opens a replica, reopens its storage after a failure or a wipe, and shuts the replica down. Each opening of
 * the storage is a boot, which `Replica` runs until this class ends it.
 */
export class Lifecycle {
  readonly #settings: ReplicaSettings;
  readonly #parts: LifecycleParts;
  readonly #replica: Replica;
  readonly #reopener: StorageReopening;
  readonly #damage: RecurringDamage;
  #reopening: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;
  #stopping: Promise<void> | null = null;

  constructor(parts: LifecycleParts) {
    this.#settings = parts.settings;
    this.#parts = parts;
    this.#replica = parts.replica;
    this.#damage = new RecurringDamage(parts.settings.clock);
    this.#reopener = new StorageReopening(parts.settings.clock, parts.settings.random, (error, retryInMs) =>
      parts.emit('storage-reopen-failed', { error, retryInMs }),
    );
  }

  async open(onStateOpened: (isRestored: boolean) => void): Promise<void> {
    try {
      await this.#openFirstBoot(onStateOpened);
    } catch (error) {
      const closing = this.#closeStateMachine();
      if (closing !== undefined) await unsettledAfter(this.#settings.clock, CLOSE_WITHIN_MS, { closing });
      throw error;
    }
  }

  async #openFirstBoot(onStateOpened: (isRestored: boolean) => void): Promise<void> {
    const { transport, storage } = this.#settings;
    const boot = await openBoot(storage, this.#settings, this.#parts.applier, null);
    try {
      onStateOpened(boot.restoredFrom !== null);
      const problems = [...otherGroupProblems(boot), ...startupProblems(this.#settings, boot.core.state)];
      if (problems.length > 0) throw new InvalidOptions(problems);
      const received = new ReceivedEntries();
      const local: LocalEndpoint & ElectionTimeouts = {
        identity: { ...boot.self, clusterId: boot.instance.identity.clusterId },
        receive: (envelope) => this.#replica.receive(received.detach(envelope)),
        observe: (event) => this.#parts.emit('transport', event),
        peerLost: (peer) => this.#replica.input((now, core) => core.peerLost(now, peer)),
        mayServeLater: () => false,
        resting: quiescentReplica(this.#settings.raft, this.#replica),
        electionTimeoutMinMs: () => this.#settings.raft.electionTimeoutMinMs,
      };
      await transport.open(local);
    } catch (error) {
      await boot.instance.close();
      throw error;
    }
    this.#begin(boot);
  }

  /** Transfers leadership if this replica can, answers the commands that were forwarded to it, and then stops. Idempotent, and never rejects. */
  close(): Promise<void> {
    this.#closing ??= this.#transferLeadershipAndStop();
    this.#replica.isClosing = true;
    this.#parts.leaderTasks.update();
    return this.#closing;
  }

  /** Stops the replica because of an error. Does nothing if it has already stopped. */
  stop(error: unknown): void {
    this.#stop(asError(error));
  }

  #begin(boot: Boot): void {
    this.#parts.lone.onBoot(boot.core.state);
    this.#replica.attach(new RunningBoot(boot, this.#parts, this.#actionsFor(boot), this.#damage));
  }

  #actionsFor(boot: Boot): BootActions {
    const isOver = (): boolean => boot !== this.#replica.boot;
    return {
      isOver,
      input: (feed) => {
        if (!isOver()) this.#replica.input(feed);
      },
      send: (envelope) => this.#replica.send(envelope),
      observe: (observation) => this.#settings.observer?.(observation),
      emit: this.#parts.emit,
      wake: () => this.#replica.wake(),
      schedule: (service) => this.#replica.running?.services.schedule(service),
      storageFailed: (error) => this.#onStorageFailed(boot, error),
      startAfresh: (why) => this.#startAfresh(boot, why),
      restoreAndReopen: () => this.#restoreAndReopen(boot),
      stop: (error) => this.stop(error),
      stopAfterDrain: (cause) => {
        this.#replica.stopAfterDrain ??= cause;
      },
    };
  }

  // ---- closing and reopening the storage

  #onStorageFailed(boot: Boot, error: unknown): void {
    if (boot !== this.#replica.boot || this.#replica.stopped !== undefined) return;
    this.#settings.observer?.({ kind: 'write-failed', error });
    this.#damage.onStorageFailed(error);
    this.#endBoot(boot);
    this.#parts.emit('storage-failed', { error });
    this.#reopen(boot, null);
  }

  /** See `BootActions.startAfresh`. */
  #startAfresh(boot: Boot, quarantineReason: string | null): void {
    if (boot !== this.#replica.boot || this.#replica.stopped !== undefined) return;
    const refusal = refusalToWipe(boot);
    if (refusal !== null) {
      this.stop(refusal);
      return;
    }
    this.#endBoot(boot);
    this.#reopen(boot, {
      forget: boot.self.incarnation,
      ...(quarantineReason !== null && { quarantineReason }),
    });
  }

  #restoreAndReopen(boot: Boot): void {
    if (boot !== this.#replica.boot || this.#replica.stopped !== undefined) return;
    this.#parts.applier.discardState();
    this.#settings.observer?.({ kind: 'state-discarded' });
    this.#endBoot(boot);
    this.#reopen(boot, null);
  }

  #endBoot({ core }: Boot): void {
    core.writeFailed(this.#settings.clock.now());
    for (const effect of core.takeEffects()) {
      if (effect.kind === 'event') this.#replica.onRaftEvent(effect.event);
    }
    this.#replica.detach();
  }

  #reopen(ended: Boot, fresh: FreshStart | null): void {
    this.#reopening = this.#openAgain(ended, fresh).catch((failure: unknown) => this.stop(failure));
  }

  async #openAgain(ended: Boot, fresh: FreshStart | null): Promise<void> {
    // Any failure may be the first sign of a deleted directory, in which opening would create an empty storage.
    const loss = await localFilesOf(ended.instance)?.findLoss();
    if (loss) return this.#keepLastCopy(ended, loss).finally(() => ended.instance.close().catch(() => {}));
    const { storage, transport } = this.#settings;
    const { applier } = this.#parts;
    const clusterId = ended.instance.identity.clusterId ?? ended.appliedCluster ?? null;
    await ended.instance.close().catch(() => {});
    await applier.idle();
    const boot = await this.#reopener.open(() =>
      openBoot(storage, this.#settings, applier, fresh, clusterId),
    );
    if (boot === null) return;
    if (this.#replica.stopped !== undefined) {
      await boot.instance.close().catch(() => {});
      return;
    }
    transport.setIdentity({ ...boot.self, clusterId: boot.instance.identity.clusterId });
    this.#begin(boot);
    this.#parts.emit('storage-reopened', { boot: boot.self.boot });
  }

  /** @throws Retired once the replica may start afresh, for which it needs a fresh state machine. */
  async #keepLastCopy(ended: Boot, loss: DirectoryLoss): Promise<void> {
    const { signal } = this.#reopener;
    if (signal.aborted) return;
    const { clock, transport } = this.#settings;
    const lost = new LostDirectory(ended, loss);
    this.#replica.lost = lost;
    this.#parts.taker.stop(new BackupFailed(lost.report, { reason: 'snapshot-failed' }));
    this.#parts.emit('directory-lost', { directory: loss.directory, report: lost.report });
    await lost.waitForMajority(clock, (envelope) => transport.send(envelope), signal);
    if (signal.aborted) return;
    const { clusterId, putAside } = ended.instance.identity;
    const wasMember = clusterId !== null || putAside !== undefined || Boolean(ended.orphan);
    const folder = (await unlessAborted(loss.abandon(wasMember), signal)) ?? null;
    throw new Retired(
      `${ended.self.id} has lost its data directory ${loss.directory} (${loss.what}), and holds no data that the other members lack; ` +
        (folder === null ? '' : `any files that are left go to ${folder}; `) +
        'restart the process with a fresh state machine, and it will ask to join as a new member',
      { reason: 'quarantined' },
    );
  }

  // ---- shutdown

  async #transferLeadershipAndStop(): Promise<void> {
    const { clock, forwardsProposals } = this.#settings;
    if (this.#mayHandOver) await this.#handOver();
    // Without an answer, the callers of the commands that are still on their way here would get `OutcomeUnknown`.
    const { running } = this.#replica;
    const inTransitMs =
      running === null || running.state.role === 'leader'
        ? 0
        : running.forwarding.remainingInTransitMs(forwardsProposals);
    if (inTransitMs > 0) {
      await sleep(clock, inTransitMs, this.#reopener.signal);
      // The successor may have closed meanwhile, and have chosen this replica.
      if (this.#mayHandOver) await this.#handOver();
    }
    await this.#stop(null);
  }

  /** A leader that has no contact with a quorum cannot transfer leadership. */
  get #mayHandOver(): boolean {
    const state = this.#replica.running?.state;
    return state?.role === 'leader' && state.quorumConfirmedAt !== null;
  }

  #handOver(): Promise<void> {
    return this.#parts.leadership.relinquishLeadership(2 * this.#settings.raft.electionTimeoutMaxMs);
  }

  #stop(cause: Error | null): Promise<void> {
    this.#stopping ??= this.#shutDown(cause);
    return this.#stopping;
  }

  async #shutDown(cause: Error | null): Promise<void> {
    this.#replica.stopped = cause;
    const { boot } = this.#replica;
    const { queue, pending, reads, membership, leadership, applier, taker } = this.#parts;
    this.#replica.detach();
    // A repair of the state also waits between two boots, when there is nothing to detach.
    this.#parts.consistency.end();
    queue.failQueued(new Closed(cause));
    pending.failAll(cause === null ? 'the node was closed' : 'the node was stopped', cause);
    reads.failAll(new Closed(cause));
    membership.stop(cause);
    leadership.stop(cause);
    this.#parts.leaderTasks.update();
    this.#parts.subscriptions.update();
    taker.stop(new Closed(cause));
    this.#settings.observer?.({ kind: 'stopped', error: cause });
    // A user's `apply` that never settles must not prevent the node from closing, so it is abandoned.
    applier.stop();
    this.#parts.memory?.release();
    // Stop reopening immediately. A storage opened after this point would never be closed.
    this.#reopener.stop();
    // A failure or hang during closing cannot lose data, because every write that resolved is durable.
    const stateMachine = this.#closeStateMachine();
    const leftBehind = await unsettledAfter(this.#settings.clock, CLOSE_WITHIN_MS, {
      transport: this.#settings.transport.close(),
      storage: this.#closeStorage(boot, stateMachine),
    });
    const ending = this.#parts.subscriptions.whenEnded();
    if (ending !== undefined) await ending;
    this.#parts.emit('stopped', { error: cause, leftBehind });
  }

  #closeStateMachine(): Promise<void> | undefined {
    const { applier, emit } = this.#parts;
    const { persistent } = applier;
    this.#parts.plugin?.process?.interrupt();
    return persistent
      ?.close(this.#settings.clock, () => applier.settled())
      .then(() => {
        // The operator must learn of a replaced state even if the node ends before it has reported that.
        const rebuilt = persistent.takeRebuilt();
        if (rebuilt !== null) emit('state-rebuilt', rebuilt);
      });
  }

  /** A persistent state machine counts as storage: the promise settles only when it has closed too. */
  async #closeStorage(boot: Boot | null, stateMachine: Promise<void> | undefined): Promise<void> {
    // A `storage-failed` listener may close the node just before the storage starts to reopen. Yield first,
    // so that `#reopening` is set by the time it is awaited below.
    await Promise.resolve();
    try {
      await this.#reopening;
      await boot?.instance.close();
    } finally {
      if (stateMachine !== undefined) await stateMachine;
    }
  }
}

/**
 * Returns the error that explains why this storage must not be wiped, or null if it may be.
 *
 * A replica decides from its own group's log that it must become a new server, but wiping erases the logs of
 * all groups. With a misspelled group name, every member would find an empty log, conclude that the cluster
 * never started, and erase its real data.
 */
function refusalToWipe({ self, instance, core }: Boot): StorageRefused | null {
  const { group } = core.state;
  const others = (instance.groups ?? []).filter((name) => name !== group && name !== REGISTRY);
  if (others.length === 0) return null;
  const more = others.length > NAMED_MAX ? ` and ${others.length - NAMED_MAX} more` : '';
  return new StorageRefused(
    'wrong-options',
    `replica ${self.id} serves group ${group} and would have to wipe its storage to continue in it, but the storage also contains the log of ` +
      `${others.slice(0, NAMED_MAX).join(', ')}${more}, so it was left unchanged. If \`group\` is wrong, correct it and restart. ` +
      'If it is right, restart with an empty directory instead of this one.',
  );
}

const NAMED_MAX = 5;
