import { AsyncResource } from 'node:async_hooks';
import {
  Closed,
  type LeaderAddress,
  NotLeader,
  ProposalDropped,
  ReadFailed,
  Removed,
} from '../../common/errors.ts';
import { ClockWatch } from '../../platform/clock-watch.ts';
import type { Effect, ReadGrantedEffect } from '../../raft/effect.ts';
import type { RaftEvent } from '../../raft/event.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { Envelope } from '../../raft/message.ts';
import { isFreshnessSuspended } from '../../raft/quiescence.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Storage } from '../../storage/contract.ts';
import type { Transport } from '../../transport/contract.ts';
import type { Boot } from '../base/boot.ts';
import { type Emit, emitRaftEvent } from '../base/events.ts';
import type { RequestKind } from '../base/instruments.ts';
import { leaderOf } from '../base/leader.ts';
import type { WaitingBatch } from '../base/leader-stage.ts';
import type { Observer } from '../base/observation.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import { type BootService, Change } from '../base/service.ts';
import type { OverdueWatch, TurnBacklog } from '../base/turn-backlog.ts';
import { WakeTimer } from '../base/wake-timer.ts';
import { whyNotAnswered } from '../base/why-no-leader.ts';
import type { DiskSpace } from '../disk/disk-space.ts';
import type { StallLimits } from '../disk/stall-watch.ts';
import type { LeadershipRequests } from '../leadership/leadership-requests.ts';
import { AddressBook } from '../membership/address-book.ts';
import type { ClusterStartupSettings } from '../membership/cluster-startup.ts';
import type { MembershipRequests } from '../membership/membership-requests.ts';
import { mayBeProposed } from '../proposals/proposal-refusal.ts';
import type { ReadQueue } from '../reads/read-queue.ts';
import type { LostDirectory } from '../repair/lost-directory.ts';
import type { BootSettings } from './open-boot.ts';
import type { RunningBoot, RunningBootParts } from './running-boot.ts';

export interface ReplicaSettings
  extends BootSettings,
    Omit<ClusterStartupSettings, 'transport'>,
    StallLimits {
  readonly storage: Storage;
  readonly transport: Transport;
  readonly observer: Observer | null;
  readonly isHosted: boolean;
  readonly forwardsProposals: boolean;
  readonly backlog: TurnBacklog | null;
  readonly versionActivation: 'explicit' | 'automatic';
}

/** The effects that call the state machine. */
const STATE_MACHINE_EFFECTS: readonly Effect['kind'][] = ['apply', 'read-granted', 'restore'];

/** The components that the replica's event loop drives. */
export interface ReplicaParts extends RunningBootParts {
  readonly lone: { readonly refusal: string | null };
  readonly settings: ReplicaSettings;
  readonly reads: ReadQueue<unknown, unknown>;
  readonly membership: MembershipRequests;
  readonly leadership: LeadershipRequests;
  readonly disk: DiskSpace;
  readonly leaderTasks: BootService & { update(): void };
  readonly lifecycle: { stop(error: unknown): void };
  readonly emit: Emit;
}

/**
 * The event loop of a replica. Inputs are fed to the Raft core as they arrive. At the end of each event-loop
 * turn the core's effects are drained in one pass: writes go to the storage, messages to the transport,
 * committed entries to the state machine, and the core's deadline to the timer.
 *
 * No effect has to wait for another, because the core emits no message that depends on a write until it has
 * been notified that the write is durable.
 *
 * `Lifecycle` opens and closes the boots that this loop runs.
 */
export class Replica implements ReplicaHandle {
  /** True from the moment that `close()` is called. New requests are then refused. */
  isClosing = false;
  /** If set, the replica stops with this error after it has finished running the core's current effects. */
  stopAfterDrain: Error | null = null;
  /** Undefined while running. After stopping, the error that caused the stop, or null for a normal close. */
  stopped: Error | null | undefined;
  /**
   * Notifies the `RaftHost` of any activity of this replica, so that the host can wake a group whose
   * heartbeats were paused while it was idle.
   */
  notifyActivity: (() => void) | null = null;
  /** The open storage and its Raft core. Null while the storage is being reopened, and after stopping. */
  boot: Boot | null = null;
  /** Set once the storage's files were deleted. No further boot follows. */
  lost: LostDirectory | null = null;
  readonly #settings: ReplicaSettings;
  readonly #parts: ReplicaParts;
  readonly #timer: WakeTimer;
  readonly #clocks: ClockWatch;
  readonly #addresses: AddressBook;
  #running: RunningBoot | null = null;
  #lastState: RaftState | null = null;
  #drainScheduled = false;
  #isDraining = false;
  /** True from the moment that the timer fires until the core has been ticked. */
  #isTickDue = false;
  /** Null unless the replica is hosted. */
  readonly #overdue: OverdueWatch | null;
  /** The effects that `#drainProtocol` took from the core, and left for the next drain. */
  #postponed: Effect[] = [];
  /** The number of events that the state machine had emitted at the previous drain. */
  #emitted = 0;

  constructor(parts: ReplicaParts) {
    const { clock, transport, ownAddress, bootstrap, join } = parts.settings;
    this.#settings = parts.settings;
    this.#parts = parts;
    this.#timer = new WakeTimer(
      clock,
      () => this.#tick(),
      () => {
        this.#isTickDue = true;
        this.#overdue?.start();
      },
    );
    // Like the callbacks of the node's clock, this one runs in the async context in which the node was opened.
    this.#overdue =
      parts.settings.backlog?.createWatch(AsyncResource.bind(() => this.#drainProtocol())) ?? null;
    this.#clocks = new ClockWatch(clock);
    this.#addresses = new AddressBook(transport, (state) => ownAddress.in(state), bootstrap ?? join ?? []);
  }

  /**
   * The components that live for the current opening of the storage. Null while the storage is being
   * reopened, and after the replica has stopped.
   */
  get running(): RunningBoot | null {
    return this.#running;
  }

  /**
   * The core's state. While the storage is being reopened, and after stopping, the state of the previous
   * core.
   */
  get lastState(): RaftState | null {
    return this.#lastState;
  }

  /** The known leader, or null if there is none or no core is running. */
  get leader(): LeaderAddress | null {
    return this.#running === null ? null : leaderOf(this.#running.state);
  }

  /**
   * Throws `Closed` if the node is closing or has stopped.
   *
   * @param kind - If given, the refusal is counted in the metrics for this kind of request.
   */
  refuseWhenStopped(kind?: RequestKind): void {
    const refusal =
      this.stopped !== undefined || this.isClosing
        ? new Closed(this.stopped ?? null)
        : kind && this.#refusalIfAlone(kind);
    if (!refusal) return;
    if (kind !== undefined) this.#parts.instruments.requestRefused(kind, refusal);
    throw refusal;
  }

  #refusalIfAlone(kind: RequestKind): Error | null {
    const why = this.#parts.lone.refusal;
    if (why === null) return null;
    return kind === 'read'
      ? new ReadFailed(why, { reason: 'isolated' })
      : new ProposalDropped(why, { reason: 'isolated' });
  }

  /**
   * Asks the Raft core for a read index. Call it only just before the core's effects are collected, because
   * it does not schedule their execution itself. Returns null while the storage is not open.
   */
  requestRead(lease: boolean): RequestId | null {
    if (this.boot === null) return null;
    const { core } = this.boot;
    const readId = core.requestRead(this.#now(core), lease);
    if (readId !== null) this.#settings.observer?.({ kind: 'read-requested', readId, lease });
    return readId;
  }

  cancelRead(readId: RequestId): void {
    this.input((now, core) => core.cancelRead(now, readId));
  }

  /**
   * Returns the proven upper bound on this replica's staleness in milliseconds, or null if none is known.
   * Every `status()` call uses this method, so to stay cheap it schedules the Raft core's effects to run only
   * if the core detected a clock anomaly.
   */
  staleness(): number | null {
    const core = this.boot?.core;
    if (core === undefined || this.stopped !== undefined) return null;
    const { clockAnomalies } = core.state;
    const answer: { value: number | null } = { value: null };
    const wasFed = this.#feedCore((now) => {
      answer.value = core.staleness(now);
    });
    if (wasFed && core.state.clockAnomalies !== clockAnomalies) this.wake();
    return answer.value;
  }

  /**
   * Returns whether the group is quiescent (idle, with heartbeats paused), or was a moment ago, so that no
   * staleness bound can be proven yet. If so, also schedules a run of the replica's event loop, which
   * requests a read index for any queued reads.
   */
  wakeIfQuiescent(): boolean {
    const isUnproven = this.#running !== null && isFreshnessSuspended(this.#running.state);
    if (isUnproven) this.wake();
    return isUnproven;
  }

  // ---- starting and stopping with the storage

  /** Starts running the Raft core and the other components that were created for a newly opened storage. */
  attach(running: RunningBoot): void {
    const { instance, log } = running.boot;
    this.#running = running;
    this.boot = running.boot;
    this.#lastState = running.state;
    const { recovered } = log;
    const { appliedIndex } = this.#parts.applier;
    const [{ identity }, { snapshot }] = [instance, running.state];
    this.#settings.observer?.({ kind: 'opened', identity, recovered, appliedIndex, snapshot });
    this.#addresses.begin(recovered.damage?.configuration ?? null);
    running.services.begin();
    this.wake();
  }

  /**
   * Stops the Raft core and the other components that belong to the current opening of the storage, if it is
   * open.
   */
  detach(): void {
    const running = this.#running;
    this.#running = null;
    this.boot = null;
    this.notifyActivity?.();
    this.#timer.disarm();
    this.#overdue?.stop();
    this.#postponed = [];
    running?.end();
  }

  // ---- inputs

  /**
   * Feeds one input to the Raft core, and schedules the resulting effects to be executed at the end of this
   * event-loop turn.
   */
  input(feed: (now: number, core: Raft) => void): void {
    if (this.#feedCore(feed)) this.wake();
  }

  /**
   * Feeds one input to the core.
   *
   * @returns false if no core is running, or if the core threw, which stops the replica.
   */
  #feedCore(feed: (now: number, core: Raft) => void): boolean {
    if (this.stopped !== undefined || this.#running === null) return false;
    const { core } = this.#running.boot;
    try {
      feed(this.#now(core), core);
    } catch (error) {
      this.#parts.lifecycle.stop(error);
      return false;
    }
    return true;
  }

  /**
   * Advances the Raft core's time when its deadline is due. The timer already calls this at the end of an
   * event-loop turn, so the resulting effects are executed immediately instead of in another turn.
   */
  #tick(): void {
    if (this.#tickIfDue() && !this.#drainScheduled) this.#drain();
  }

  #tickIfDue(): boolean {
    if (!this.#isTickDue) return false;
    this.#isTickDue = false;
    this.#running?.services.notify(Change.deadline);
    return this.#feedCore((now, core) => core.tick(now));
  }

  /**
   * Returns the current time, to pass to the Raft core with an input. First tells the core of any jump of the
   * wall clock, such as after a suspension of the machine, because a read lease may have expired during
   * that time.
   */
  #now(core: Raft): number {
    const now = this.#settings.clock.now();
    const divergenceMs = this.#clocks.divergenceMs(now);
    if (divergenceMs !== 0) core.clocksDiverged(now, divergenceMs);
    return now;
  }

  /** Runs `act` immediately on the current core and returns its result, or null if no core is running. */
  readonly withCore = <T>(act: (now: number, core: Raft) => T): T | null => {
    const answer: { value: T | null } = { value: null };
    this.input((now, core) => {
      answer.value = act(now, core);
    });
    return answer.value;
  };

  receive(envelope: Envelope): void {
    const running = this.#running;
    if (running === null) this.lost?.receive(envelope);
    if (running === null || this.stopped !== undefined) return;
    this.#settings.observer?.({ kind: 'received', envelope });
    try {
      // Only a `RaftHost`, which runs many groups, has a use for a heartbeat between hosts.
      if (envelope.message.kind === 'HostWord' || running.services.receive(envelope)) return;
    } catch (error) {
      this.#parts.lifecycle.stop(error);
      return;
    }
    this.input((now, core) => core.receive(now, envelope));
  }

  // ---- executing the core's effects

  /**
   * Schedules a drain, which executes all pending effects of the Raft core, at the end of this event-loop
   * turn.
   */
  wake(): void {
    if (this.stopped !== undefined) return;
    this.#overdue?.start();
    if (this.#drainScheduled) return;
    this.#drainScheduled = true;
    if (!this.#isDraining) this.#settings.clock.endOfTurn(this.#drain);
  }

  readonly #drain = (): void => {
    this.#drainScheduled = false;
    if (this.stopped !== undefined) return;
    const running = this.#running;
    if (running === null) {
      this.#parts.queue.refuseQueued();
      this.#parts.reads.flush();
      return;
    }
    this.notifyActivity?.();
    this.#isDraining = true;
    try {
      this.#drainBoot(running);
    } finally {
      this.#isDraining = false;
      if (this.#drainScheduled) this.#settings.clock.endOfTurn(this.#drain);
      else if (!this.#isTickDue) this.#overdue?.stop();
    }
  };

  /**
   * Does the part of an overdue drain that keeps the leader in place, or elects one: timers, messages and writes. New
   * proposals, reads and the state machine still wait for the drain, so every group gets its share of the host.
   */
  #drainProtocol(): void {
    const running = this.#running;
    if (running === null) return;
    // The services learn of the tick in the drain.
    if (this.#tickIfDue()) this.wake();
    if (running !== this.#running) return;
    this.notifyActivity?.();
    try {
      this.#takeEffects(running, true);
    } catch (error) {
      this.#parts.lifecycle.stop(error);
    }
    if (running === this.#running) this.#timer.arm(running.boot.core.deadline);
  }

  #drainBoot(running: RunningBoot): void {
    const { core } = running.boot;
    try {
      this.#takeEffects(running);
      // Most state machines apply synchronously, and reporting that to the Raft core produces new effects, so
      // execute effects a second time. Any further effects wait for the next event-loop turn, so that other
      // work is not starved.
      if (this.#drainScheduled && running === this.#running) {
        this.#drainScheduled = false;
        this.#takeEffects(running);
      }
      if (running !== this.#running) return;
      running.services.afterDrain();
      // An event listener may have closed the node in the meantime. Return before setting the timer for the
      // Raft core's next deadline, because nothing would clear it.
      if (running !== this.#running) return;
      this.#timer.arm(core.deadline);
      // Queued proposals were waiting for a leader or for a leadership transfer to end. They can now be
      // proposed, forwarded or refused.
      if (
        this.#parts.queue.queued.length > 0 &&
        mayBeProposed(core.state) &&
        !running.forwarding.pausesProposals &&
        running.stages.makeReady()
      )
        this.wake();
    } catch (error) {
      this.#parts.lifecycle.stop(error);
      return;
    }
    this.#settings.observer?.({
      kind: 'step',
      state: core.state,
      proposals: this.#parts.queue,
      reads: this.#parts.reads,
      timed: this.#parts.timed,
    });
    // A requested stop is deferred to the end of the event-loop turn, so that the last messages are sent and
    // peers learn that they must continue without this replica.
    const cause = this.stopAfterDrain;
    if (cause !== null) this.#settings.clock.endOfTurn(() => this.#parts.lifecycle.stop(cause));
  }

  #takeEffects(running: RunningBoot, isProtocolOnly = false): void {
    const { core } = running.boot;
    // `takeEffects` can end quiescence, and the timers must then not start from the time of an old input.
    if (core.state.rests) core.tick(this.#now(core));
    if (!isProtocolOnly) {
      if (this.#parts.queue.queued.length > 0) this.#flushProposals(running);
      this.#parts.reads.flush();
    }
    // Subscribers on the followers wait for the events that the leader has just emitted.
    const { emitted } = this.#parts.timed.counts;
    if (emitted !== this.#emitted) core.announceCommit();
    this.#emitted = emitted;
    const effects = core.takeEffects();
    this.#parts.instruments.observe(core.state);
    // Update the transport's peer addresses before sending messages, so that the answer to a server that just
    // asked to join can be sent with this batch of effects.
    const configuration = this.#addresses.follow(core.state, running.startup.hints);
    if (configuration !== null) this.#parts.emit('configuration-changed', { configuration });
    if (this.#postponed.length > 0) effects.unshift(...this.#postponed.splice(0));
    for (const effect of effects) {
      if (!isProtocolOnly || !STATE_MACHINE_EFFECTS.includes(effect.kind)) this.#runEffect(running, effect);
      else if (running === this.#running) this.#postponed.push(effect);
    }
  }

  #runEffect(running: RunningBoot, effect: Effect): void {
    if (effect.kind === 'send') {
      // A listener for an earlier event of this batch may have closed the node.
      if (running === this.#running) this.send(effect.envelope);
    } else if (effect.kind === 'event') this.onRaftEvent(effect.event);
    else if (effect.kind === 'read-granted') this.#onReadGranted(running.boot, effect);
    else running.effects.run(effect);
  }

  #flushProposals(running: RunningBoot): void {
    const { stages, forwarding, services } = running;
    const { core } = running.boot;
    const { stall, role } = core.state;
    // A result would come from the diverged state machine, even if the command were forwarded.
    if (stall.isolated) {
      this.#parts.queue.rejectQueued(new NotLeader(role === 'leader' ? null : this.leader));
      return;
    }
    if (forwarding.pausesProposals) return;
    running.gate.beforeAppend();
    this.#parts.queue.refuseTooHeavy();
    if (stages.offer(core.state.self.id, this.#parts.queue.queued.all, this.#ownBatch(running)) !== 'passed')
      return;
    this.#parts.queue.flush(
      (proposals, isHighPriority) => stages.append(this.#now(core), proposals, isHighPriority),
      () => leaderOf(core.state),
    );
    if (role !== 'leader') services.schedule(forwarding);
  }

  #ownBatch(running: RunningBoot): WaitingBatch {
    const { stages } = running;
    const { core } = running.boot;
    const { queue } = this.#parts;
    return {
      take: () => queue.takeBatch(),
      putBack: () => queue.putBack(),
      release: (proposals) => {
        // Otherwise the next drain forwards or refuses them.
        if (core.state.role !== 'leader' || core.state.stall.isolated) return queue.putBack();
        queue.flushTaken(
          proposals.length,
          () => stages.append(this.#now(core), proposals, false),
          () => leaderOf(core.state),
        );
      },
    };
  }

  #onReadGranted({ core }: Boot, { readId, index }: ReadGrantedEffect): void {
    this.#settings.observer?.({ kind: 'read-granted', readId, index });
    const why = whyNotAnswered(core.state, index);
    if (why === null) this.#parts.reads.granted(readId, index);
    else this.#parts.reads.refuse(readId, why);
  }

  onRaftEvent(event: RaftEvent): void {
    this.#settings.observer?.({ kind: 'raft-event', event });
    if (event.kind !== 'commit-advanced' && event.kind !== 'message-dropped')
      this.#running?.services.notify(Change.cluster);
    if (event.kind === 'removed') this.stopAfterDrain ??= new Removed();
    this.#parts.membership.onEvent(event);
    this.#parts.leadership.onEvent(event);
    emitRaftEvent(event, this.#parts.emit);
  }

  send(envelope: Envelope): void {
    this.#settings.observer?.({ kind: 'sent', envelope });
    this.#running?.plugin?.onSent?.(envelope);
    this.#settings.transport.send(envelope);
  }
}
