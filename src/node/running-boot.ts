import { Removed, Retired } from '../common/errors.ts';
import type { Envelope } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';
import type { Applier } from './applier.ts';
import type { Boot } from './boot.ts';
import { BootClock } from './boot-clock.ts';
import { ClusterStartup, type ClusterStartupSettings } from './cluster/cluster-startup.ts';
import { EffectRunner } from './effect-runner.ts';
import { Forwarding } from './forwarding/forwarding.ts';
import type { RaftNodeEvents } from './observing/events.ts';
import type { Instruments } from './observing/instruments.ts';
import type { Observation } from './observing/observation.ts';
import { latestConfiguration } from './observing/status.ts';
import type { ProposalQueue } from './requests/proposal-queue.ts';
import type { SnapshotTaker } from './snapshots/snapshot-taker.ts';
import { LogRepair } from './storage/log-repair.ts';
import { StallWatch } from './storage/stall-watch.ts';

export interface RunningBootSettings extends ClusterStartupSettings {
  readonly storageStallMs: number;
  readonly applyStallMs: number;
}

/** The components that survive a reopening of the storage and are used by every boot. */
export interface RunningBootParts {
  readonly queue: Pick<ProposalQueue<unknown>, 'outgoing'>;
  readonly applier: Applier<unknown, unknown>;
  readonly taker: SnapshotTaker;
  readonly instruments: Instruments;
  emit<Name extends keyof RaftNodeEvents>(name: Name, ...args: RaftNodeEvents[Name]): void;
}

/** Callbacks from the components of a boot into the replica's event loop. */
export interface RunningBootActions {
  /** Returns true once this boot has ended. The results of its pending work must then be ignored. */
  isOver(): boolean;
  /** Feeds an input to the Raft core. Does nothing once this boot has ended. */
  input(feed: (now: number, core: Raft) => void): void;
  send(envelope: Envelope): void;
  observe(observation: Observation): void;
  /** Schedules a drain of the core's effects at the end of this event-loop turn. */
  wake(): void;
  storageFailed(error: unknown): void;
  /**
   * Wipes the storage and restarts as a new incarnation. Called when a peer has seen a higher boot number for
   * this member identity.
   */
  wipeAndReopen(): void;
  stop(error: unknown): void;
  /** Stops the replica after the messages of the current drain have been sent. */
  stopAfterDrain(cause: Error): void;
}

/**
 * The components that live for one boot (one opening of the storage): cluster bootstrap or join, log repair,
 * proposal forwarding, and the runner of the core's storage and state machine effects.
 */
export class RunningBoot {
  readonly boot: Boot;
  readonly startup: ClusterStartup;
  readonly repair: LogRepair;
  readonly forwarding: Forwarding;
  readonly effects: EffectRunner;
  readonly #parts: RunningBootParts;
  readonly #actions: RunningBootActions;
  readonly #clock: BootClock;

  constructor(boot: Boot, given: RunningBootSettings, parts: RunningBootParts, actions: RunningBootActions) {
    this.boot = boot;
    this.#parts = parts;
    this.#actions = actions;
    this.#clock = new BootClock(given.clock);
    const settings = { ...given, clock: this.#clock };
    this.startup = this.#makeStartup(settings);
    this.repair = this.#makeRepair(settings);
    const { queue, instruments } = parts;
    this.forwarding = new Forwarding(boot, this.#clock, queue.outgoing, instruments, actions);
    this.effects = new EffectRunner(boot, parts.applier, parts.taker, this.#makeStallWatch(settings), {
      ...actions,
      emit: parts.emit,
    });
  }

  begin(): void {
    this.effects.begin();
    this.startup.start();
  }

  /**
   * Offers an incoming envelope to the components outside the Raft core.
   *
   * @returns true if the envelope was consumed and must not be passed to the core.
   */
  receive(envelope: Envelope): boolean {
    return (
      // A host heartbeat is meant for a `RaftHost`. A node that receives one directly ignores it.
      envelope.message.kind === 'HostWord' ||
      this.startup.receive(envelope) ||
      this.forwarding.receive(envelope) ||
      this.repair.receive(envelope)
    );
  }

  /** Lets each component react to the core's new state. Called after every drain of the core's effects. */
  afterDrain(): void {
    this.startup.afterDrain();
    this.repair.afterDrain();
    this.forwarding.afterDrain();
  }

  end(): void {
    this.forwarding.stop();
    this.#clock.end();
    this.startup.stop();
    this.repair.stop();
    this.effects.end();
  }

  #makeStartup(settings: RunningBootSettings): ClusterStartup {
    const { boot } = this;
    const { emit } = this.#parts;
    const { input, send, wake, wipeAndReopen, stop, stopAfterDrain, storageFailed } = this.#actions;
    return new ClusterStartup(boot, settings, {
      input,
      send,
      waiting: (waiting) => emit('bootstrap-waiting', waiting),
      joining: (from, { answer, leader }) => emit('joining', { from, answer, leader }),
      retired: () => stop(Retired.replaced(boot.self)),
      bootRolledBack: wipeAndReopen,
      removed: () => {
        stopAfterDrain(new Removed());
        emit('removed', { configuration: latestConfiguration(boot.core.state) });
        wake();
      },
      putAside: (quarantine) => emit('storage-put-aside', quarantine),
      wake,
      storageFailed,
    });
  }

  #makeRepair(settings: RunningBootSettings): LogRepair {
    const { emit, instruments } = this.#parts;
    const { input, send, storageFailed } = this.#actions;
    return new LogRepair(this.boot, settings, {
      input,
      send,
      others: () => this.startup.hints,
      found: (damage) => emit('damage-found', damage),
      covered: (covered) => emit('damage-covered', covered),
      entriesRepaired: (count) => instruments.entriesRepaired(count),
      repaired: (how) => emit('damage-repaired', how),
      storageFailed,
    });
  }

  #makeStallWatch({ clock, storageStallMs, applyStallMs }: RunningBootSettings): StallWatch {
    const { applier, emit } = this.#parts;
    const { isOver, input } = this.#actions;
    return new StallWatch(clock, { storageStallMs, applyStallMs }, () => applier.appliedIndex, {
      stalled: (what, forMs) => {
        if (isOver()) return;
        emit('stalled', { what, forMs });
        input((now, core) => core.stalled(now, what));
      },
      resumed: (what) => {
        if (isOver()) return;
        emit('stall-ended', { what });
        input((now, core) => core.unstalled(now, what));
      },
    });
  }
}
