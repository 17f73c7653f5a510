import { Closed, InvalidOptions, NotLeader, Removed } from '../common/errors.ts';
import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import type { Effect, ReadGrantedEffect } from '../raft/effect.ts';
import type { RaftEvent } from '../raft/event.ts';
import type { Incarnation, RequestId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import { isFreshnessSuspended } from '../raft/quiescence.ts';
import type { Raft } from '../raft/raft.ts';
import type { RaftState } from '../raft/state.ts';
import type { Storage, StorageSpace } from '../storage/contract.ts';
import type { Transport } from '../transport/contract.ts';
import type { Applier } from './applier.ts';
import { type Boot, type BootSettings, openBoot } from './boot.ts';
import { ClockWatch } from './clock-watch.ts';
import { AddressBook } from './cluster/address-book.ts';
import type { BootstrapWaiting } from './cluster/bootstrap-coordinator.ts';
import type { ClusterStartupSettings } from './cluster/cluster-startup.ts';
import type { RaftNodeEvents } from './observing/events.ts';
import type { Instruments } from './observing/instruments.ts';
import type { Observation, Observer } from './observing/observation.ts';
import { emitRaftEvent } from './observing/raft-events.ts';
import { leaderOf } from './observing/status.ts';
import { quiescentReplica } from './quiescent-replica.ts';
import { LeadershipRequests } from './requests/leadership-requests.ts';
import { MembershipRequests } from './requests/membership-requests.ts';
import type { PendingRequests } from './requests/pending-requests.ts';
import type { ProposalQueue } from './requests/proposal-queue.ts';
import { mayBeProposed, proposalRefusal } from './requests/proposal-refusal.ts';
import type { ReadQueue } from './requests/read-queue.ts';
import { type StartupStatus, whyNoLeader } from './requests/why-no-leader.ts';
import { whyNotAnswered, whyProposalsWait, whyReadsWait } from './requests/why-reads-wait.ts';
import { RunningBoot, type RunningBootActions } from './running-boot.ts';
import type { SessionStamps } from './sessions/session-stamps.ts';
import type { SnapshotTaker } from './snapshots/snapshot-taker.ts';
import { DiskSpace } from './storage/disk-space.ts';
import type { DamageStatus } from './storage/log-repair.ts';
import { refusalToWipe } from './storage/other-logs.ts';
import { StorageReopening } from './storage/storage-reopening.ts';
import { unsettledAfter } from './unsettled.ts';
import { WakeTimer } from './wake-timer.ts';

export interface ReplicaSettings extends BootSettings, Omit<ClusterStartupSettings, 'transport'> {
  readonly storage: Storage;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: Observer | null;
  readonly storageStallMs: number;
  readonly applyStallMs: number;
}

/** How long a closing node waits for its transport and storage to close. */
const CLOSE_WITHIN_MS = 10_000;

/** The components that the replica's event loop drives. */
export interface ReplicaParts {
  readonly queue: Pick<
    ProposalQueue<unknown>,
    'isEmpty' | 'flush' | 'failQueued' | 'refuseQueued' | 'outgoing'
  >;
  readonly pending: PendingRequests;
  readonly applier: Applier<unknown, unknown>;
  readonly taker: SnapshotTaker;
  readonly stamps: SessionStamps;
  readonly reads: Pick<
    ReadQueue<unknown, unknown>,
    'flush' | 'granted' | 'refuse' | 'onBootBegun' | 'failAll'
  >;
  readonly instruments: Instruments;
  emit<Name extends keyof RaftNodeEvents>(name: Name, ...args: RaftNodeEvents[Name]): void;
}

/**
 * The event loop of a replica. Inputs are fed to the Raft core as they arrive. At the end of each event-loop
 * turn the core's effects are drained in one pass: writes go to the storage, messages to the transport,
 * committed entries to the state machine, and the core's deadline to the timer.
 *
 * No effect has to wait for another, because the core emits no message that depends on a write until it has
 * been notified that the write is durable.
 */
export class Replica {
  readonly membership: MembershipRequests;
  readonly leadership: LeadershipRequests;
  readonly #settings: ReplicaSettings;
  readonly #parts: ReplicaParts;
  readonly #timer: WakeTimer;
  readonly #clocks: ClockWatch;
  readonly #addresses: AddressBook;
  readonly #reopener: StorageReopening;
  readonly #disk: DiskSpace;
  #running: RunningBoot | null = null;
  #lastState: RaftState | null = null;
  #drainScheduled = false;
  #isDraining = false;
  #notifyActivity = (): void => {};
  /** If set, the replica stops with this error after it has finished running the core's current effects. */
  #stopAfterDrain: Error | null = null;
  /** Undefined while running. After stopping, the error that caused the stop, or null for a normal close. */
  #stopped: Error | null | undefined;
  #stopping: Promise<void> | null = null;
  #reopening: Promise<void> = Promise.resolve();

  constructor(settings: ReplicaSettings, parts: ReplicaParts) {
    const { clock, random, transport } = settings;
    this.#settings = { ...settings, onSpace: (space) => this.#disk.update(space) };
    this.#parts = parts;
    this.#timer = new WakeTimer(clock, () => this.#tick());
    this.#clocks = new ClockWatch(clock);
    this.#addresses = new AddressBook(
      transport,
      (state) => settings.ownAddress.in(state),
      settings.bootstrap ?? settings.join ?? [],
    );
    this.#reopener = new StorageReopening(clock, random, (error, retryInMs) =>
      parts.emit('storage-reopen-failed', { error, retryInMs }),
    );
    this.#disk = new DiskSpace({
      input: (feed) => this.#input(feed),
      nearlyFull: (event) => {
        parts.emit('disk-nearly-full', event);
        parts.taker.freeSpace(event.freeBytes);
      },
      hasSpace: (space) => parts.emit('disk-has-space', space),
      canEmit: () => this.#lastState !== null && this.#stopped === undefined,
    });
    this.membership = new MembershipRequests(clock, (act) => this.#withCore(act));
    this.leadership = new LeadershipRequests(
      clock,
      (act) => this.#withCore(act),
      () => (this.boot === null ? null : leaderOf(this.boot.core.state)),
    );
  }

  /**
   * The open storage and its Raft core. Null while the storage is being reopened, and after the replica has
   * stopped.
   */
  get boot(): Boot | null {
    return this.#running?.boot ?? null;
  }

  /**
   * The core's state. While the storage is being reopened, and after stopping, the state of the previous
   * core.
   */
  get lastState(): RaftState | null {
    return this.#lastState;
  }

  get stopped(): Error | null | undefined {
    return this.#stopped;
  }

  /**
   * The reason that bootstrapping a cluster is blocked, or null if the replica is not waiting to bootstrap.
   */
  get bootstrapWaiting(): BootstrapWaiting | null {
    return this.#running?.startup.waiting ?? null;
  }

  /** The damage found in the log. Null if the log is intact or the storage is not open. */
  get damage(): DamageStatus | null {
    return this.#running?.repair.damage ?? null;
  }

  async open(): Promise<void> {
    const { transport, storage } = this.#settings;
    const boot = await openBoot(storage, this.#settings, this.#parts.applier, null);
    try {
      this.#requireAddressToJoin(boot);
      await transport.open({
        identity: { ...boot.self, clusterId: boot.instance.identity.clusterId },
        receive: (envelope) => this.#receive(envelope),
        observe: (event) => this.#parts.emit('transport', event),
        resting: quiescentReplica(
          this.#settings.raft,
          () => this.boot?.core ?? null,
          (feed) => this.#input(feed),
          (callback) => {
            this.#notifyActivity = callback;
          },
        ),
      });
    } catch (error) {
      await boot.instance.close();
      throw error;
    }
    this.#begin(boot);
  }

  /**
   * Asks the core for a read index. Must be called during a drain, because it does not schedule one. Returns
   * null while the storage is not open.
   */
  requestRead(lease: boolean): RequestId | null {
    if (this.boot === null) return null;
    const { core } = this.boot;
    return core.requestRead(this.#now(core), lease);
  }

  cancelRead(readId: RequestId): void {
    this.#input((now, core) => core.cancelRead(now, readId));
  }

  /**
   * Returns the proven upper bound on this replica's staleness in milliseconds, or null if none is known.
   * Every status call uses this method, so it schedules a drain only if the core detected a clock anomaly.
   */
  staleness(): number | null {
    const core = this.boot?.core;
    if (core === undefined || this.#stopped !== undefined) return null;
    const { clockAnomalies } = core.state;
    const answer: { value: number | null } = { value: null };
    const wasFed = this.#feedCore((now) => {
      answer.value = core.staleness(now);
    });
    if (wasFed && core.state.clockAnomalies !== clockAnomalies) this.#scheduleDrain();
    return answer.value;
  }

  /** True if the group is quiescent, or has only just woken, so that no staleness bound can be proven yet. */
  get isUnproven(): boolean {
    return this.boot !== null && isFreshnessSuspended(this.boot.core.state);
  }

  /** Explains why reads are not being granted, for the error of a read that timed out or was aborted. */
  whyNotGranted(): string {
    return whyReadsWait(this.boot?.core.state ?? null, this.#startupStatus);
  }

  /**
   * Explains why proposals are not being committed, for the error of a proposal that timed out or was
   * aborted. Returns null if no cause is known.
   */
  whyNotCommitted(): string | null {
    return whyProposalsWait(this.boot?.core.state ?? null, this.#startupStatus);
  }

  /** Explains why no leader is known, for the error of a caller that waited for one. */
  whyNoLeader(): string {
    return whyNoLeader(this.boot?.core.state ?? null, this.#startupStatus);
  }

  get #startupStatus(): StartupStatus {
    return {
      waiting: this.bootstrapWaiting,
      answer: this.#running?.startup.answer ?? null,
      otherGroup: this.#running?.startup.otherGroup ?? null,
      bootstrapNode: this.#settings.bootstrap?.[0] ?? null,
      invitedForMs: this.#running?.startup.invitedForMs ?? 0,
    };
  }

  /** The disk space that the storage last reported, or null if it has reported none. */
  get disk(): StorageSpace | null {
    return this.#disk.last;
  }

  /** Schedules a drain at the end of this event-loop turn, to process newly queued requests. */
  wake(): void {
    this.#scheduleDrain();
  }

  close(): Promise<void> {
    return this.#stop(null);
  }

  /** Throws if this replica is to join a cluster but has no address to put in its join request. */
  #requireAddressToJoin({ core }: Boot): void {
    const { join, ownAddress, transport } = this.#settings;
    if (join === null || ownAddress.in(core.state) !== null) return;
    throw new InvalidOptions([
      `address: the transport listens on all interfaces (${transport.address}), which is not an address that other replicas can ` +
        'connect to; set the address at which they can reach this replica',
    ]);
  }

  #begin(boot: Boot): void {
    const running = new RunningBoot(boot, this.#settings, this.#parts, this.#actionsFor(boot));
    this.#running = running;
    this.#lastState = boot.core.state;
    this.#observe({
      kind: 'opened',
      identity: boot.instance.identity,
      recovered: boot.log.recovered,
      appliedIndex: this.#parts.applier.appliedIndex,
    });
    this.#addresses.begin(boot.log.recovered.damage?.configuration ?? null);
    running.begin();
    this.#disk.notifyCore();
    this.#parts.reads.onBootBegun();
    this.#scheduleDrain();
  }

  // ---- inputs

  #input(feed: (now: number, core: Raft) => void): void {
    if (this.#feedCore(feed)) this.#scheduleDrain();
  }

  /**
   * Feeds one input to the core.
   *
   * @returns false if no core is running, or if the core threw, which stops the replica.
   */
  #feedCore(feed: (now: number, core: Raft) => void): boolean {
    if (this.#stopped !== undefined || this.#running === null) return false;
    const { core } = this.#running.boot;
    try {
      feed(this.#now(core), core);
    } catch (error) {
      this.#stopWith(error);
      return false;
    }
    return true;
  }

  /**
   * The timer calls this at the end of an event-loop turn, so it drains immediately instead of waiting for
   * another turn.
   */
  #tick(): void {
    if (this.#feedCore((now, core) => core.tick(now)) && !this.#drainScheduled) this.#drain();
  }

  /**
   * Returns the time for the next input to the core. First reports any jump of the wall clock, such as a
   * suspension of the machine, because the core's leases have aged by that much.
   */
  #now(core: Raft): number {
    const now = this.#settings.clock.now();
    const divergenceMs = this.#clocks.divergenceMs(now);
    if (divergenceMs !== 0) core.clocksDiverged(now, divergenceMs);
    return now;
  }

  #withCore<T>(act: (now: number, core: Raft) => T): T | null {
    const answer: { value: T | null } = { value: null };
    this.#input((now, core) => {
      answer.value = act(now, core);
    });
    return answer.value;
  }

  #receive(envelope: Envelope): void {
    const running = this.#running;
    if (running === null || this.#stopped !== undefined) return;
    this.#observe({ kind: 'received', envelope });
    try {
      if (running.receive(envelope)) return;
    } catch (error) {
      this.#stopWith(error);
      return;
    }
    this.#input((now, core) => core.receive(now, envelope));
  }

  // ---- the drain

  #scheduleDrain(): void {
    if (this.#drainScheduled || this.#stopped !== undefined) return;
    this.#drainScheduled = true;
    if (!this.#isDraining) this.#settings.clock.endOfTurn(this.#drain);
  }

  readonly #drain = (): void => {
    this.#drainScheduled = false;
    if (this.#stopped !== undefined) return;
    const running = this.#running;
    if (running === null) {
      this.#parts.queue.refuseQueued(new NotLeader(null));
      this.#parts.reads.flush();
      return;
    }
    this.#notifyActivity();
    this.#isDraining = true;
    try {
      this.#drainBoot(running);
    } finally {
      this.#isDraining = false;
      if (this.#drainScheduled) this.#settings.clock.endOfTurn(this.#drain);
    }
  };

  #drainBoot(running: RunningBoot): void {
    const { core } = running.boot;
    try {
      this.#takeEffects(running);
      // Most state machines apply synchronously, which gives the core new input, so take its effects once
      // more. Any further effects wait for the next event-loop turn, so that other work is not starved.
      if (this.#drainScheduled && running === this.#running) {
        this.#drainScheduled = false;
        this.#takeEffects(running);
      }
      if (running !== this.#running) return;
      this.#parts.taker.afterDrain();
      running.afterDrain();
      this.#disk.emitIfChanged();
      // An event listener may have closed the node. A timer set after that would never be cleared.
      if (running !== this.#running) return;
      this.#parts.stamps.afterDrain(core.state);
      this.#timer.arm(core.deadline);
      // Queued proposals were waiting for a leader or for a leadership transfer to end. They can now be
      // proposed, forwarded or refused.
      if (!this.#parts.queue.isEmpty && mayBeProposed(core.state)) this.#scheduleDrain();
    } catch (error) {
      this.#stopWith(error);
      return;
    }
    this.#observe({ kind: 'step', state: core.state });
    this.#stopIfDone();
  }

  #takeEffects(running: RunningBoot): void {
    const { core } = running.boot;
    this.#flushProposals(core);
    this.#parts.reads.flush();
    const effects = core.takeEffects();
    this.#parts.instruments.observe(core.state);
    // Update peer addresses before sending messages, so that a server that just asked to join can be answered
    // in this drain.
    this.#followConfiguration(running);
    for (const effect of effects) this.#runEffect(running, effect);
  }

  #flushProposals(core: Raft): void {
    if (this.#parts.queue.isEmpty) return;
    this.#parts.queue.flush(
      (proposals) => core.propose(this.#now(core), proposals),
      (refused) => proposalRefusal(refused, core.state),
    );
  }

  #runEffect(running: RunningBoot, effect: Effect): void {
    if (effect.kind === 'send') this.#send(effect.envelope);
    else if (effect.kind === 'event') this.#onRaftEvent(effect.event);
    else if (effect.kind === 'read-granted') this.#onReadGranted(running.boot, effect);
    else running.effects.run(effect);
  }

  #onReadGranted({ core }: Boot, { readId, index }: ReadGrantedEffect): void {
    const why = whyNotAnswered(core.state, index);
    if (why === null) this.#parts.reads.granted(readId, index);
    else this.#parts.reads.refuse(readId, why);
  }

  #onRaftEvent(event: RaftEvent): void {
    this.#observe({ kind: 'raft-event', event });
    if (event.kind === 'removed') this.#stopAfterDrain ??= new Removed();
    this.membership.onEvent(event);
    this.leadership.onEvent(event);
    emitRaftEvent(event, this.#parts.emit);
  }

  #followConfiguration({ boot, startup }: RunningBoot): void {
    const configuration = this.#addresses.follow(boot.core.state, startup.hints);
    if (configuration !== null) this.#parts.emit('configuration-changed', { configuration });
  }

  // ---- callbacks for the components of a boot

  #actionsFor(boot: Boot): RunningBootActions {
    const isOver = (): boolean => boot !== this.boot;
    return {
      isOver,
      input: (feed) => {
        if (!isOver()) this.#input(feed);
      },
      send: (envelope) => this.#send(envelope),
      observe: (observation) => this.#observe(observation),
      wake: () => this.#scheduleDrain(),
      storageFailed: (error) => this.#onStorageFailed(boot, error),
      wipeAndReopen: () => this.#wipeAndReopen(boot),
      stop: (error) => this.#stopWith(error),
      stopAfterDrain: (cause) => {
        this.#stopAfterDrain ??= cause;
      },
    };
  }

  // ---- ending a boot and starting the next

  #onStorageFailed(boot: Boot, error: unknown): void {
    if (boot !== this.boot || this.#stopped !== undefined) return;
    this.#observe({ kind: 'write-failed', error });
    this.#endBoot(boot);
    this.#parts.emit('storage-failed', { error });
    this.#reopen(boot, null);
  }

  /**
   * Wipes the storage and reopens it as a new incarnation, which must ask to join like any new server. Called
   * when a peer has seen a higher boot number for this member identity. That means that the disk was copied
   * or rolled back, so its votes and entries cannot be trusted.
   */
  #wipeAndReopen(boot: Boot): void {
    if (boot !== this.boot || this.#stopped !== undefined) return;
    const refusal = refusalToWipe(boot);
    if (refusal !== null) {
      this.#stopWith(refusal);
      return;
    }
    this.#endBoot(boot);
    this.#reopen(boot, boot.self.incarnation);
  }

  #endBoot({ core }: Boot): void {
    core.writeFailed(this.#settings.clock.now());
    for (const effect of core.takeEffects()) {
      if (effect.kind === 'event') this.#onRaftEvent(effect.event);
    }
    this.#detachBoot();
  }

  #detachBoot(): void {
    const running = this.#running;
    this.#running = null;
    this.#notifyActivity();
    this.#timer.disarm();
    running?.end();
    this.#parts.stamps.afterDrain(null);
  }

  #reopen(ended: Boot, forget: Incarnation | null): void {
    this.#reopening = this.#openAgain(ended, forget).catch((failure: unknown) => this.#stopWith(failure));
  }

  async #openAgain(ended: Boot, forget: Incarnation | null): Promise<void> {
    const { storage, transport } = this.#settings;
    const { applier } = this.#parts;
    await ended.instance.close().catch(() => {});
    await applier.idle();
    const boot = await this.#reopener.open(() => openBoot(storage, this.#settings, applier, forget));
    if (boot === null) return;
    if (this.#stopped !== undefined) {
      await boot.instance.close().catch(() => {});
      return;
    }
    transport.setIdentity({ ...boot.self, clusterId: boot.instance.identity.clusterId });
    this.#begin(boot);
    this.#parts.emit('storage-reopened', { boot: boot.self.boot });
  }

  // ---- shutdown

  /**
   * Stops the replica if a stop was requested. The stop is deferred to the end of the event-loop turn, so
   * that the last messages are sent and peers learn that they must continue without this replica.
   */
  #stopIfDone(): void {
    const cause = this.#stopAfterDrain;
    if (cause !== null) this.#settings.clock.endOfTurn(() => this.#stopWith(cause));
  }

  #stopWith(error: unknown): void {
    this.#stop(error instanceof Error ? error : new Error(String(error)));
  }

  #stop(cause: Error | null): Promise<void> {
    this.#stopping ??= this.#shutDown(cause);
    return this.#stopping;
  }

  async #shutDown(cause: Error | null): Promise<void> {
    this.#stopped = cause;
    const { boot } = this;
    const { queue, pending, applier, taker } = this.#parts;
    this.#detachBoot();
    queue.failQueued(new Closed(cause));
    pending.failAll(cause === null ? 'the node was closed' : 'the node was stopped', cause);
    this.#parts.reads.failAll(new Closed(cause));
    this.membership.stop(cause);
    this.leadership.stop(cause);
    taker.stop(new Closed(cause));
    this.#observe({ kind: 'stopped', error: cause });
    // A user's `apply` that never settles must not prevent the node from closing, so it is abandoned.
    applier.stop();
    // Stop reopening immediately. A storage opened after this point would never be closed.
    this.#reopener.stop();
    // A failure or hang during closing cannot lose data, because every write that resolved is durable.
    const leftBehind = await unsettledAfter(this.#settings.clock, CLOSE_WITHIN_MS, {
      transport: this.#settings.transport.close(),
      storage: this.#closeStorage(boot),
    });
    this.#parts.emit('stopped', { error: cause, leftBehind });
  }

  async #closeStorage(boot: Boot | null): Promise<void> {
    // A `storage-failed` listener may close the node just before reopening starts. Yield first so that
    // `#reopening` is set.
    await Promise.resolve();
    await this.#reopening;
    await boot?.instance.close();
  }

  #send(envelope: Envelope): void {
    this.#observe({ kind: 'sent', envelope });
    this.#settings.transport.send(envelope);
  }

  #observe(observation: Observation): void {
    this.#settings.observer?.(observation);
  }
}
