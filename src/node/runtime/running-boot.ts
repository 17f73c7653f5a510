import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import type { RaftState } from '../../raft/state.ts';
import { localFilesOf } from '../../storage/local-files.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import { BootClock } from '../base/boot-clock.ts';
import type { Instruments } from '../base/instruments.ts';
import type { BootService } from '../base/service.ts';
import type { Consistency } from '../consistency/consistency.ts';
import type { StallLimits } from '../disk/stall-watch.ts';
import { FitnessReports } from '../leadership/fitness-reports.ts';
import { ClusterStartup, type ClusterStartupSettings } from '../membership/cluster-startup.ts';
import { followMemberHeaps } from '../memory/member-heaps.ts';
import { MemoryGuard } from '../memory/memory-guard.ts';
import type { ReplicaMemory } from '../memory/replica-memory.ts';
import { Negotiation } from '../negotiation/negotiation.ts';
import { ReleaseCheck } from '../negotiation/release-check.ts';
import { SharedBoots } from '../negotiation/shared-boots.ts';
import { Forwarding } from '../proposals/forwarding/forwarding.ts';
import { LeaderStages } from '../proposals/leader-stages.ts';
import { ProposalGate } from '../proposals/proposal-gate.ts';
import type { ProposalQueue } from '../proposals/proposal-queue.ts';
import { LogRepair } from '../repair/log-repair.ts';
import { QuarantineList } from '../repair/quarantine-list.ts';
import type { RecurringDamage } from '../repair/recurring-damage.ts';
import type { AppliedSessions } from '../sessions/applied-sessions.ts';
import type { SessionStamps } from '../sessions/session-stamps.ts';
import { LogHolds, type LogHoldsParts } from '../snapshots/log-holds.ts';
import { StampKeeper } from '../time/stamp-keeper.ts';
import type { TimedState } from '../time/timed-state.ts';
import type { OldEntriesParts } from '../versions/old-entries.ts';
import { VersionAdmission } from '../versions/version-admission.ts';
import { VersionAgreement, type VersionAgreementParts } from '../versions/version-agreement.ts';
import { EffectRunner, type EffectRunnerParts } from './effect-runner.ts';
import type { RunningPlugin } from './plugin.ts';
import { Services } from './services.ts';

/**
 * The components that survive a reopening of the storage. The components created for each opening (boot) use
 * them.
 */
export interface RunningBootParts extends EffectRunnerParts, VersionAgreementParts, OldEntriesParts {
  readonly settings: ClusterStartupSettings & StallLimits & VersionAgreementParts['settings'];
  readonly applier: EffectRunnerParts['applier'];
  readonly taker: EffectRunnerParts['taker'];
  readonly disk: BootService & LogHoldsParts['disk'];
  readonly leaderTasks: BootService;
  readonly standstill: BootService;
  readonly reads: BootService & VersionAgreementParts['reads'];
  readonly queue: ProposalQueue<unknown, unknown>;
  readonly instruments: Instruments;
  readonly consistency: Consistency;
  readonly timed: TimedState;
  readonly sessions: { readonly stamps: SessionStamps; readonly applied: AppliedSessions };
  readonly memory: ReplicaMemory | null;
  readonly weights: WeightLimit;
  readonly commandWeights: WeightLimit | null;
}

/** The features that run beside the Raft core for one boot (one opening of the storage). */
export class RunningBoot {
  readonly boot: Boot;
  readonly state: RaftState;
  readonly actions: BootActions;
  readonly holds: LogHolds;
  readonly agreement: VersionAgreement;
  readonly admission: VersionAdmission;
  readonly plugin: RunningPlugin | undefined;
  readonly memory: MemoryGuard | null;
  readonly stages: LeaderStages;
  readonly gate: ProposalGate;
  readonly releases: ReleaseCheck;
  readonly boots: SharedBoots;
  readonly startup: ClusterStartup;
  readonly repair: LogRepair;
  readonly quarantines: QuarantineList;
  readonly forwarding: Forwarding;
  readonly effects: EffectRunner;
  readonly services: Services;
  readonly #clock: BootClock;

  constructor(boot: Boot, parts: RunningBootParts, actions: BootActions, damage: RecurringDamage) {
    const { instruments, timed, memory } = parts;
    const { stamps } = parts.sessions;
    const { persistent } = parts.applier;
    const { state } = boot.core;
    const clock = new BootClock(parts.settings.clock);
    const settings = { ...parts.settings, clock };
    const negotiation = new Negotiation(state, actions.send);
    this.releases = new ReleaseCheck(state, negotiation, actions.emit);
    const agreement = new VersionAgreement(state, clock, negotiation, parts, actions);
    this.boot = boot;
    this.state = state;
    this.actions = actions;
    this.holds = new LogHolds(state, clock, negotiation, parts, actions.input);
    this.#clock = clock;
    this.agreement = agreement;
    this.admission = new VersionAdmission(state, clock, negotiation, agreement, parts, actions);
    const stampKeeper = parts.versions.support.stamps
      ? new StampKeeper(boot.core, settings, agreement)
      : null;
    this.startup = new ClusterStartup(boot, settings, actions);
    this.repair = new LogRepair(boot, settings, this.startup, instruments, {
      ...actions,
      supplied: () => damage.onSupplied(boot.log.recovered),
    });
    this.quarantines = new QuarantineList(boot, persistent, clock);
    this.boots = new SharedBoots(state, clock, negotiation, actions);
    this.gate = new ProposalGate(state, clock, parts, actions, negotiation);
    this.memory = memory && new MemoryGuard(state, clock, negotiation, memory, actions.emit);
    const shared = { core: boot.core, clock, actions, agreement };
    this.plugin = parts.plugin?.start?.({
      ...shared,
      snapshots: boot.snapshots,
      negotiation,
      holds: this.holds,
      memory: this.memory,
      stamps: stampKeeper,
    });
    followMemberHeaps(state, negotiation, parts.weights);
    this.stages = new LeaderStages(parts, {
      ...shared,
      plugin: this.plugin?.stage,
      last: stampKeeper ?? boot.core,
    });
    const forwardingParts = {
      negotiation,
      gate: this.gate,
      stages: this.stages,
      weights: parts.commandWeights,
    };
    this.forwarding = new Forwarding(boot, clock, parts.queue.outgoing, forwardingParts, actions);
    this.effects = new EffectRunner(boot, settings, parts, actions, {
      pace: this.gate.pace,
      holds: this.holds,
    });
    // The order matters for messages: each is offered to the services from the top, until one consumes it.
    // Negotiation must precede the repair, because it also uses its kinds of message.
    const services = [
      this.releases,
      parts.consistency.serviceFor({ boot, negotiation, actions }),
      boot.orphan ? persistent?.orphanService : null,
      this.effects.snapshots,
      this.effects,
      agreement.notices,
      this.startup,
      negotiation,
      this.boots,
      this.gate,
      new FitnessReports(state, clock, {
        negotiation,
        gate: this.gate,
        held: parts.queue.held,
        input: actions.input,
        files: localFilesOf(boot.instance),
      }),
      this.admission,
      this.forwarding,
      this.repair,
      damage.serviceFor(boot, actions),
      persistent?.serviceFor(actions.emit),
      agreement,
      this.memory,
      this.plugin?.services,
      timed.isDeclared ? this.stages.time : null,
      parts.disk,
      this.quarantines,
      state.options.checkQuorum ? null : parts.leaderTasks,
      stamps,
      parts.reads,
      timed.isDeclared ? parts.standstill : null,
    ];
    this.services = new Services(
      state,
      services.flatMap((service) => service ?? []),
    );
  }

  end(): void {
    this.#clock.end();
    this.services.stop();
  }
}
