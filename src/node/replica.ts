import type { Clock } from '../doors/clock.ts';
import type { Random } from '../doors/random.ts';
import type { Effect, ReadGrantedEffect } from '../raft/effect.ts';
import type { RaftEvent } from '../raft/event.ts';
import type { Incarnation, RequestId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';
import { isUnproven } from '../raft/rest.ts';
import type { RaftState } from '../raft/state.ts';
import type { Storage, StorageSpace } from '../storage/contract.ts';
import type { Transport } from '../transport/contract.ts';
import type { Applier } from './applier.ts';
import { type Boot, type BootSettings, openBoot } from './boot.ts';
import { ClockWatch } from './clock-watch.ts';
import { AddressBook } from './cluster/address-book.ts';
import type { EnteringSettings } from './cluster/entering.ts';
import type { BootstrapWaiting } from './cluster/founding.ts';
import { Closed, InvalidOptions, NotLeader, Removed } from './errors.ts';
import type { RaftNodeEvents } from './observing/events.ts';
import type { Instruments } from './observing/instruments.ts';
import type { Observation, Observer } from './observing/observation.ts';
import { tellRaftEvent } from './observing/raft-events.ts';
import { leaderOf } from './observing/status.ts';
import { LeadershipRequests } from './requests/leadership-requests.ts';
import { MembershipRequests } from './requests/membership-requests.ts';
import type { PendingRequests } from './requests/pending-requests.ts';
import type { ProposalQueue } from './requests/proposal-queue.ts';
import { mayBeProposed, proposalRefusal } from './requests/proposal-refusal.ts';
import type { ReadQueue } from './requests/read-queue.ts';
import { type EnteringStatus, whyNoLeader } from './requests/why-no-leader.ts';
import { whyNotAnswered, whyProposalsWait, whyReadsWait } from './requests/why-reads-wait.ts';
import { restingReplica } from './resting-replica.ts';
import { RunningBoot, type RunningBootActions } from './running-boot.ts';
import type { SessionStamps } from './sessions/session-stamps.ts';
import type { SnapshotTaker } from './snapshots/snapshot-taker.ts';
import { DiskSpace } from './storage/disk-space.ts';
import type { DamageStatus } from './storage/log-repair.ts';
import { refusalToEmpty } from './storage/other-logs.ts';
import { StorageReopening } from './storage/storage-reopening.ts';
import { unsettledAfter } from './unsettled.ts';
import { WakeTimer } from './wake-timer.ts';

export interface ReplicaSettings extends BootSettings, Omit<EnteringSettings, 'transport'> {
  readonly storage: Storage;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: Observer | null;
  readonly storageStallMs: number;
  readonly applyStallMs: number;
}

/** So long a closing node waits for its transport and its storage. */
const CLOSE_WITHIN_MS = 10_000;

/** What the replica's loop works with. */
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
 * The one event loop of a replica. Inputs of a turn go into the core as they come; at the turn's end the
 * core's effects are drained once: writes to the storage, messages to the transport, committed entries
 * to the state machine, and the core's deadline to the timer. No effect waits for another: the core
 * says nothing that depends on a write before it was told that the write is durable.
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
  #tellStirred = (): void => {};
  /** Why it has to stop once the drain under way is done. */
  #stopAfterDrain: Error | null = null;
  /** undefined while running; then why it stopped, null for a plain close. */
  #stopped: Error | null | undefined;
  #stopping: Promise<void> | null = null;
  #reopening: Promise<void> = Promise.resolve();

  constructor(settings: ReplicaSettings, parts: ReplicaParts) {
    const { clock, random, transport } = settings;
    this.#settings = { ...settings, onSpace: (space) => this.#disk.note(space) };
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
      input: (give) => this.#input(give),
      nearlyFull: (event) => {
        parts.emit('disk-nearly-full', event);
        parts.taker.makeRoom(event.freeBytes);
      },
      hasSpace: (space) => parts.emit('disk-has-space', space),
      isHeard: () => this.#lastState !== null && this.#stopped === undefined,
    });
    this.membership = new MembershipRequests(clock, (act) => this.#withCore(act));
    this.leadership = new LeadershipRequests(
      clock,
      (act) => this.#withCore(act),
      () => (this.boot === null ? null : leaderOf(this.boot.core.state)),
    );
  }

  /** null while the storage is being reopened, and once stopped. */
  get boot(): Boot | null {
    return this.#running?.boot ?? null;
  }

  /** The core's state, or its last one while the storage is being reopened, and once stopped. */
  get lastState(): RaftState | null {
    return this.#lastState;
  }

  get stopped(): Error | null | undefined {
    return this.#stopped;
  }

  /** null unless a cluster is to be founded, and something keeps it from being so. */
  get bootstrapWaiting(): BootstrapWaiting | null {
    return this.#running?.entering.waiting ?? null;
  }

  /** null while the log is whole, and while there is none. */
  get damage(): DamageStatus | null {
    return this.#running?.repair.damage ?? null;
  }

  async open(): Promise<void> {
    const { transport, storage } = this.#settings;
    const boot = await openBoot(storage, this.#settings, this.#parts.applier, null);
    try {
      this.#refuseUnlessFound(boot);
      await transport.open({
        identity: { ...boot.self, clusterId: boot.instance.identity.clusterId },
        receive: (envelope) => this.#receive(envelope),
        observe: (event) => this.#parts.emit('transport', event),
        resting: restingReplica(
          this.#settings.raft,
          () => this.boot?.core ?? null,
          (give) => this.#input(give),
          (callback) => {
            this.#tellStirred = callback;
          },
        ),
      });
    } catch (error) {
      await boot.instance.close();
      throw error;
    }
    this.#begin(boot);
  }

  /** Within a drain. null while there is no core to ask. */
  requestRead(lease: boolean): RequestId | null {
    if (this.boot === null) return null;
    const { core } = this.boot;
    return core.requestRead(this.#now(core), lease);
  }

  cancelRead(readId: RequestId): void {
    this.#input((now, core) => core.cancelRead(now, readId));
  }

  /** Asked as often as somebody looks at this replica, so the loop is woken only for a clock that is not to be trusted. */
  staleness(): number | null {
    const core = this.boot?.core;
    if (core === undefined || this.#stopped !== undefined) return null;
    const { clockAnomalies } = core.state;
    const answer: { value: number | null } = { value: null };
    const isGiven = this.#give((now) => {
      answer.value = core.staleness(now);
    });
    if (isGiven && core.state.clockAnomalies !== clockAnomalies) this.#scheduleDrain();
    return answer.value;
  }

  /** A group that rests has to wake before anybody can say how stale its state is. */
  get isUnproven(): boolean {
    return this.boot !== null && isUnproven(this.boot.core.state);
  }

  /** For the error of a read that gives up. */
  whyNotGranted(): string {
    return whyReadsWait(this.boot?.core.state ?? null, this.#entering);
  }

  /** For the error of a proposal that gives up; null: nothing that is known here. */
  whyNotCommitted(): string | null {
    return whyProposalsWait(this.boot?.core.state ?? null, this.#entering);
  }

  /** For the error of whoever waited for one in vain. */
  whyNoLeader(): string {
    return whyNoLeader(this.boot?.core.state ?? null, this.#entering);
  }

  get #entering(): EnteringStatus {
    return {
      waiting: this.bootstrapWaiting,
      answer: this.#running?.entering.answer ?? null,
      otherGroup: this.#running?.entering.otherGroup ?? null,
      founder: this.#settings.bootstrap?.[0] ?? null,
      invitedForMs: this.#running?.entering.invitedForMs ?? 0,
    };
  }

  /** What the storage said last of its space; null: nothing. */
  get disk(): StorageSpace | null {
    return this.#disk.last;
  }

  /** Something was queued: the turn's end will see to it. */
  wake(): void {
    this.#scheduleDrain();
  }

  close(): Promise<void> {
    return this.#stop(null);
  }

  /** Whoever asks to be let in has to say where it is. */
  #refuseUnlessFound({ core }: Boot): void {
    const { join, ownAddress, transport } = this.#settings;
    if (join === null || ownAddress.in(core.state) !== null) return;
    throw new InvalidOptions([
      `address: the transport listens at ${transport.address}, on every interface of this machine, and nobody could be told where ` +
        'that is; say at which address the others reach this replica',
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
    this.#disk.tellCore();
    this.#parts.reads.onBootBegun();
    this.#scheduleDrain();
  }

  // ---- inputs

  #input(give: (now: number, core: Raft) => void): void {
    if (this.#give(give)) this.#scheduleDrain();
  }

  /** @returns false where there is no core to hear it, or it broke on it. */
  #give(give: (now: number, core: Raft) => void): boolean {
    if (this.#stopped !== undefined || this.#running === null) return false;
    const { core } = this.#running.boot;
    try {
      give(this.#now(core), core);
    } catch (error) {
      this.#stopWith(error);
      return false;
    }
    return true;
  }

  /** Called at the end of a turn, so what comes of it needs no other. */
  #tick(): void {
    if (this.#give((now, core) => core.tick(now)) && !this.#drainScheduled) this.#drain();
  }

  /** For an input that follows. Before it the core hears for how long the machine slept: its rights have aged. */
  #now(core: Raft): number {
    const now = this.#settings.clock.now();
    const partedMs = this.#clocks.parted(now);
    if (partedMs !== 0) core.clocksParted(now, partedMs);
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
    this.#tellStirred();
    this.#isDraining = true;
    try {
      this.#drainOf(running);
    } finally {
      this.#isDraining = false;
      if (this.#drainScheduled) this.#settings.clock.endOfTurn(this.#drain);
    }
  };

  #drainOf(running: RunningBoot): void {
    const { core } = running.boot;
    try {
      this.#takeEffects(running);
      // Most state machines apply at once, and the core goes on from there. What comes of that waits for the next turn, or
      // nothing else would have one.
      if (this.#drainScheduled && running === this.#running) {
        this.#drainScheduled = false;
        this.#takeEffects(running);
      }
      if (running !== this.#running) return;
      this.#parts.taker.look();
      running.look();
      this.#disk.announce();
      // Whoever was told of something may have closed the node, and a timer that is set after that would stay.
      if (running !== this.#running) return;
      this.#parts.stamps.look(core.state);
      this.#timer.arm(core.deadline);
      // They waited for leadership to be handed over, and that has just ended: this replica leads on, or another does.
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
    this.#parts.instruments.look(core.state);
    // Addresses before messages: whoever just asked to be let in is answered in this drain.
    this.#followConfiguration(running);
    for (const effect of effects) this.#carryOut(running, effect);
  }

  #flushProposals(core: Raft): void {
    if (this.#parts.queue.isEmpty) return;
    this.#parts.queue.flush(
      (proposals) => core.propose(this.#now(core), proposals),
      (refused) => proposalRefusal(refused, core.state),
    );
  }

  #carryOut(running: RunningBoot, effect: Effect): void {
    if (effect.kind === 'send') this.#send(effect.envelope);
    else if (effect.kind === 'event') this.#onRaftEvent(effect.event);
    else if (effect.kind === 'read-granted') this.#onReadGranted(running.boot, effect);
    else running.work.carryOut(effect);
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
    tellRaftEvent(event, this.#parts.emit);
  }

  #followConfiguration({ boot, entering }: RunningBoot): void {
    const configuration = this.#addresses.follow(boot.core.state, entering.hints);
    if (configuration !== null) this.#parts.emit('configuration-changed', { configuration });
  }

  // ---- what works during a boot may ask of the loop

  #actionsFor(boot: Boot): RunningBootActions {
    const isOver = (): boolean => boot !== this.boot;
    return {
      isOver,
      input: (give) => {
        if (!isOver()) this.#input(give);
      },
      send: (envelope) => this.#send(envelope),
      observe: (observation) => this.#observe(observation),
      wake: () => this.#scheduleDrain(),
      storageFailed: (error) => this.#onStorageFailed(boot, error),
      forget: () => this.#forget(boot),
      stop: (error) => this.#stopWith(error),
      stopAfterDrain: (cause) => {
        this.#stopAfterDrain ??= cause;
      },
    };
  }

  // ---- a boot ends, and the next begins

  #onStorageFailed(boot: Boot, error: unknown): void {
    if (boot !== this.boot || this.#stopped !== undefined) return;
    this.#observe({ kind: 'write-failed', error });
    this.#endBoot(boot);
    this.#parts.emit('storage-failed', { error });
    this.#reopen(boot, null);
  }

  /**
   * A later boot of this pair was heard: the disk was copied or went back, so what it says of votes and entries
   * is not to be trusted. It becomes another server, which asks to be let in like any other.
   */
  #forget(boot: Boot): void {
    if (boot !== this.boot || this.#stopped !== undefined) return;
    const refusal = refusalToEmpty(boot);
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
    this.#leaveBoot();
  }

  #leaveBoot(): void {
    const running = this.#running;
    this.#running = null;
    this.#tellStirred();
    this.#timer.disarm();
    running?.end();
    this.#parts.stamps.look(null);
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

  // ---- the end

  /** What the last drain sent is let out first: the others hear that they have to go on by themselves. */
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
    this.#leaveBoot();
    queue.failQueued(new Closed(cause));
    pending.failAll(cause === null ? 'the node was closed' : 'the node was stopped', cause);
    this.#parts.reads.failAll(new Closed(cause));
    this.membership.stop(cause);
    this.leadership.stop(cause);
    taker.stop(new Closed(cause));
    this.#observe({ kind: 'stopped', error: cause });
    // A user's `apply` that never settles must not keep the node from closing: it is left behind.
    applier.stop();
    // At once: a boot that begins from here on would be nobody's to close.
    this.#reopener.stop();
    // Whatever fails or hangs while closing has nothing left to lose: what resolved is durable.
    const leftBehind = await unsettledAfter(this.#settings.clock, CLOSE_WITHIN_MS, {
      transport: this.#settings.transport.close(),
      storage: this.#closeStorage(boot),
    });
    this.#parts.emit('stopped', { error: cause, leftBehind });
  }

  async #closeStorage(boot: Boot | null): Promise<void> {
    // Where the node is closed by whoever hears that the storage failed, it is about to be reopened.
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
