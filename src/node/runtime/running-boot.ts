import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import { BootClock } from '../base/boot-clock.ts';
import type { Instruments } from '../base/instruments.ts';
import { ClusterStartup, type ClusterStartupSettings } from '../cluster/cluster-startup.ts';
import type { Consistency } from '../peers/consistency/consistency.ts';
import { Negotiation } from '../peers/negotiation/negotiation.ts';
import { VersionAdmission, type VersionAdmissionParts } from '../peers/versions/version-admission.ts';
import { VersionAgreement, type VersionAgreementParts } from '../peers/versions/version-agreement.ts';
import { Forwarding } from '../requests/forwarding/forwarding.ts';
import type { ProposalQueue } from '../requests/proposal-queue.ts';
import { TimeKeeper } from '../requests/time-keeper.ts';
import type { SessionStamps } from '../sessions/session-stamps.ts';
import type { PersistentState } from '../state/persistence/persistent-state.ts';
import type { TimedState } from '../state/time/timed-state.ts';
import { LogRepair } from '../storage/log-repair.ts';
import type { StallLimits } from '../storage/stall-watch.ts';
import { EffectRunner, type EffectRunnerParts } from './effect-runner.ts';

/**
 * The components that survive a reopening of the storage. The components created for each opening (boot) use
 * them.
 */
export interface RunningBootParts extends EffectRunnerParts, VersionAgreementParts, VersionAdmissionParts {
  readonly settings: ClusterStartupSettings & StallLimits & VersionAgreementParts['settings'];
  readonly applier: EffectRunnerParts['applier'];
  readonly queue: ProposalQueue<unknown, unknown>;
  readonly instruments: Instruments;
  readonly consistency: Consistency;
  readonly timed: TimedState;
  readonly sessions: { readonly stamps: SessionStamps };
}

/**
 * The components that live for one boot (one opening of the storage): cluster bootstrap or join, log repair,
 * feature negotiation, version agreement, timekeeping, proposal forwarding, and the runner of the core's storage and state machine effects.
 */
export class RunningBoot {
  readonly boot: Boot;
  readonly state: RaftState;
  readonly negotiation: Negotiation;
  readonly agreement: VersionAgreement;
  readonly admission: VersionAdmission;
  readonly time: TimeKeeper;
  readonly startup: ClusterStartup;
  readonly repair: LogRepair;
  readonly forwarding: Forwarding;
  readonly effects: EffectRunner;
  readonly #clock: BootClock;
  readonly #consistency: Consistency;
  readonly #actions: BootActions;
  readonly #orphaned: PersistentState | null;

  constructor(boot: Boot, parts: RunningBootParts, actions: BootActions) {
    const { queue, instruments } = parts;
    this.boot = boot;
    this.#consistency = parts.consistency;
    this.#actions = actions;
    this.#orphaned = boot.orphan ? parts.applier.persistent : null;
    this.state = boot.core.state;
    this.#clock = new BootClock(parts.settings.clock);
    const settings = { ...parts.settings, clock: this.#clock };
    this.negotiation = new Negotiation(this.state, actions.send);
    this.agreement = new VersionAgreement(this.state, this.#clock, this.negotiation, parts, actions);
    this.admission = new VersionAdmission(
      this.state,
      this.#clock,
      this.negotiation,
      this.agreement,
      parts,
      actions,
    );
    this.time = new TimeKeeper(this.state, this.#clock, parts.timed, this.agreement, actions);
    this.startup = new ClusterStartup(boot, settings, actions);
    this.repair = new LogRepair(boot, settings, this.startup, instruments, actions);
    this.forwarding = new Forwarding(
      boot,
      this.#clock,
      queue.outgoing,
      {
        instruments,
        stamps: parts.sessions.stamps,
        negotiation: this.negotiation,
        agreement: this.agreement,
        time: this.time,
      },
      actions,
    );
    this.effects = new EffectRunner(boot, settings, parts, actions);
  }

  begin(): void {
    this.#consistency.begin({ boot: this.boot, negotiation: this.negotiation, actions: this.#actions });
    this.effects.begin();
    this.startup.start();
  }

  /**
   * Offers an incoming envelope to the components outside the Raft core.
   *
   * @returns true if the envelope was consumed and must not be passed to the core.
   */
  receive(envelope: Envelope): boolean {
    const { from, message } = envelope;
    if (message.kind === 'InstallSnapshot') this.#consistency.onIncoming(from, message.snapshot);
    this.#orphaned?.observe(envelope);
    return (
      // Ignore a heartbeat between hosts (`HostWord`). Only a `RaftHost`, which runs many groups, has a use
      // for it.
      message.kind === 'HostWord' ||
      this.agreement.notices.receive(envelope) ||
      this.startup.receive(envelope) ||
      this.negotiation.receive(envelope) ||
      this.admission.receive(envelope) ||
      this.forwarding.receive(envelope) ||
      this.repair.receive(envelope)
    );
  }

  /**
   * Lets each component react to the Raft core's new state. Called after each batch of the core's effects.
   */
  afterDrain(): void {
    this.startup.afterDrain();
    this.repair.afterDrain();
    this.forwarding.afterDrain();
    this.effects.afterDrain();
    this.admission.afterDrain();
    this.agreement.afterDrain();
    this.time.afterDrain();
  }

  end(): void {
    this.forwarding.stop();
    this.agreement.stop();
    this.admission.stop();
    this.time.stop();
    this.#clock.end();
    this.startup.stop();
    this.repair.stop();
    this.effects.end();
    this.#consistency.end();
  }
}
