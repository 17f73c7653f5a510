import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { formatDuration } from '../../../src/tooling/durations.ts';
import {
  failuresOf,
  needsProcess,
  RESTART_WITHIN_MS,
  whyEndsByItself,
} from '../../model/scenario/fault-traits.ts';
import type {
  BegunStep,
  Fault,
  FiredStep,
  MembershipWish,
  TimelineStep,
  TriggerName,
} from '../../model/scenario/scenario.ts';
import { selectsWorkers } from '../../model/scenario/values/selectors.ts';
import type { WorldObservation } from '../checkers/checker.ts';
import type { ActiveFault, InjectableFault } from '../faults/active-fault.ts';
import { injectFault, resolveTargets } from '../faults/fault.ts';
import { legalPart } from '../faults/legal-change.ts';
import { describeChange, namedIn } from '../faults/membership.ts';
import { resolveChange } from '../faults/selectors.ts';
import { bindTriggerReplica, triggerOf } from '../faults/trigger.ts';
import type { ResolvedChange, World } from '../faults/world.ts';
import type { Injection } from './results/run-result.ts';

/**
 * How long the injection of a fault that targets the leader is postponed while there is no leader. After
 * that, the fault is reported as never injected.
 */
const LEADER_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 10;
/**
 * A scenario can precede a fault with a burst of writes; this is the longest delay between the two. The delay
 * is random, so the fault may hit the writes at any stage of replication.
 */
const BURST_LEAD_MAX_MS = 5;

interface InjectedFault {
  readonly step: TimelineStep;
  readonly links?: BegunStep['links'];
  injection: Injection;
  /** Ends the fault. Null if there is nothing left to heal. */
  heal: (() => void) | null;
  /** Cancels the failures that `fail` or `throw` has yet to cause. */
  readonly cancelFailures?: () => void;
  whyNoEffect: () => string | null;
  readonly ineffectivePart?: ActiveFault['ineffectivePart'];
}

export interface TimelineOptions {
  readonly world: World;
  readonly random: Random;
  readonly nowMs: () => number;
  /** The time that the cluster gets to recover once the faults have been healed. */
  readonly recoveryWithinMs: number;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  /**
   * Sends a burst of `writes` concurrent writes to the leader, just before a fault that asks for one. If
   * omitted, such bursts are skipped.
   */
  readonly burst?: (writes: number) => void;
  /** Called just before a fault is injected. */
  readonly onInject: (injected: FiredStep) => void;
  /** Asked just before a fault is injected. A step that it refuses is missed. */
  readonly refuses?: (step: TimelineStep) => boolean;
  /** Called when a fault has been injected, and again when it ends. */
  readonly onInjection?: ((injection: Injection) => void) | undefined;
  /**
   * Called when a fault was never injected or had no effect. `why` completes a sentence that starts with "the
   * fault". `withinMs` is how long the fault waited to be injected, or how long it lasted.
   */
  readonly onMissed: (step: TimelineStep, why: string, withinMs: number) => void;
}

/** Injects and heals the faults of a scenario at their scheduled times. */
export class Timeline {
  readonly #options: TimelineOptions;
  readonly #injections: InjectedFault[] = [];
  readonly #withdrawn = new Set<TimelineStep>();
  readonly #onEnded = new Map<TimelineStep, () => void>();
  #waiting = 0;
  #isOver = false;
  /**
   * The scenario's faults whose start time has come but whose trigger event (such as `leader-elected`) has
   * not occurred yet, oldest first.
   */
  readonly #awaitingTrigger: TimelineStep[] = [];
  /**
   * The functions that start the scenario's membership changes whose time has come. Changes run one at a
   * time, so only the first is in progress.
   */
  readonly #changes: (() => void)[] = [];
  /**
   * The steps that wait for a leader, oldest first. Each function begins its step and removes itself, or does nothing if
   * the leader is still missing.
   */
  readonly #awaitingLeader = new Set<() => void>();
  /** When each trigger event last happened, since the first step with `when` was scheduled. */
  readonly #happenedAtMs = new Map<TriggerName, number>();
  #hasTriggers = false;
  #lastHealedAtMs: number | null = null;
  #startedAtMs = 0;
  /** The number of disk operations and commands that the steps make fail on one replica, at most. */
  #failures = 0;

  constructor(options: TimelineOptions) {
    this.#options = options;
  }

  /** The faults that have taken effect so far, in order. */
  get injections(): Injection[] {
    return this.#effective.map(({ injection }) => injection);
  }

  /** The steps of the scenario that caused `injections`. */
  get effectiveSteps(): TimelineStep[] {
    return this.#effective.map(({ step }) => step);
  }

  /** All steps that have begun, in order, whether or not they have taken effect. */
  get begun(): BegunStep[] {
    return this.#injections.map(({ step, links = [], injection: { on, atMs, healedAtMs } }) => ({
      step,
      on,
      links,
      atMs,
      healedAtMs,
    }));
  }

  /** The faults, and the parts of faults, that have started but have changed nothing so far. */
  get withoutEffect(): (Injection & { readonly why: string })[] {
    return this.#injections.flatMap(({ injection, whyNoEffect, ineffectivePart }) => {
      const why = whyNoEffect();
      if (why !== null) return [{ ...injection, why }];
      return ineffectivePart === undefined ? [] : [{ ...injection, ...ineffectivePart }];
    });
  }

  get #effective(): InjectedFault[] {
    return this.#injections.filter(({ whyNoEffect }) => whyNoEffect() === null);
  }

  /**
   * Whether every fault with a duration has healed and every membership change has finished. Faults that are
   * still waiting for their trigger event are ignored.
   */
  get done(): boolean {
    return this.#waiting === this.#awaitingTrigger.length;
  }

  /**
   * When a fault last ended or an instantaneous fault was last injected. Null if neither has happened yet.
   */
  get lastHealedAtMs(): number | null {
    return this.#lastHealedAtMs;
  }

  start(steps: readonly TimelineStep[]): void {
    this.#startedAtMs = this.#options.nowMs();
    for (const [position, step] of steps.entries()) {
      this.#count(step);
      this.#options.schedule(step.atMs, `fault ${position + 1}`, () => this.#onDue(step));
    }
  }

  /**
   * Adds a step whose time counts from now. If it is due and has its targets, it is injected before this
   * method returns.
   *
   * @param onEnded - Called when the fault has been healed.
   * @returns A function that heals the fault, or withdraws the step if it has not begun.
   */
  add(step: TimelineStep, onEnded?: () => void): () => void {
    if (onEnded !== undefined) this.#onEnded.set(step, onEnded);
    this.#count(step);
    if (step.atMs === 0) this.#onDue(step);
    else this.#options.schedule(step.atMs, 'an added fault', () => this.#onDue(step));
    return () => {
      this.#withdrawn.add(step);
      for (const injected of this.#injections) if (injected.step === step) this.#heal(injected);
    };
  }

  #count(step: TimelineStep): void {
    this.#waiting += 1;
    this.#failures += failuresOf(step.fault);
    this.#hasTriggers ||= step.when !== undefined;
  }

  #onDue(step: TimelineStep): void {
    if (this.#isOver) return;
    if (step.when === undefined) this.#afterBurst(step, step.fault);
    else this.#awaitingTrigger.push(step);
  }

  /**
   * Injects a fault if the observed event is its trigger (such as `leader-elected`). If several faults are
   * waiting for that trigger, only the one that has waited longest is injected.
   */
  observe(observation: WorldObservation): void {
    if (!this.#hasTriggers) return;
    const trigger = triggerOf(observation);
    if (trigger !== null) this.#happenedAtMs.set(trigger, this.#options.nowMs());
    const at =
      trigger === null
        ? -1
        : this.#awaitingTrigger.findIndex((one) => one.when === trigger && !this.#withdrawn.has(one));
    const [step] = at < 0 ? [] : this.#awaitingTrigger.splice(at, 1);
    if (step === undefined) return;
    // Inject the triggered fault in a separate event, because the replica that reported the trigger is still
    // in the middle of its own processing.
    const fault = bindTriggerReplica(step.fault, observation.replica);
    this.#options.schedule(0, `a fault at ${trigger}`, () => this.#afterBurst(step, fault));
  }

  /** Heals all active faults and stops injecting new ones. */
  healAll(): void {
    this.#isOver = true;
    for (const step of this.#awaitingTrigger.splice(0)) {
      const waitedMs = this.#options.nowMs() - this.#startedAtMs - step.atMs;
      this.#miss(
        step,
        `was never injected: ${step.when} did not happen${this.#earlierEvent(step)}`,
        waitedMs,
      );
    }
    for (const injected of this.#injections) this.#heal(injected);
  }

  /** Describes a trigger event that came before its step began. An election after a crash takes only a few round trips. */
  #earlierEvent({ when, atMs }: TimelineStep): string {
    const happenedAtMs = when && this.#happenedAtMs.get(when);
    if (happenedAtMs === undefined) return '';
    const isElection = when === 'leader-elected' || when === 'election-begun';
    const followsCrash = this.#injections.some(
      ({ step, injection }) => step.fault.kind === 'crash' && injection.atMs <= happenedAtMs,
    );
    const slowFailover =
      ', or add `failover: {crashes-reported: 0%}` to `cluster`, so that the followers notice a crash only by their election timeout';
    return (
      ` after the step began at ${formatDuration(atMs)}. It last happened at ${formatDuration(Math.floor(happenedAtMs - this.#startedAtMs))}, ` +
      `so begin the step earlier${isElection && followsCrash ? slowFailover : ''}`
    );
  }

  #afterBurst(step: TimelineStep, fault: Fault): void {
    const { burst = 0 } = step;
    const begin = (): void => {
      if (fault.kind === 'membership') this.#queue(step, fault);
      else this.#begin(step, fault);
    };
    if (burst === 0) {
      begin();
      return;
    }
    this.#options.burst?.(burst);
    this.#options.schedule(
      this.#options.random.integer(0, BURST_LEAD_MAX_MS + 1),
      'a burst is under way',
      begin,
    );
  }

  #whyNotBegin(step: TimelineStep): string | null {
    if (this.#withdrawn.has(step)) return 'was withdrawn';
    // Nothing would heal a fault without a duration any more.
    if (this.#isOver) return 'was never injected: the scenario ended before it could begin';
    return this.#options.refuses?.(step) ? 'was refused' : null;
  }

  #begin(step: TimelineStep, fault: InjectableFault): void {
    const { world, random, schedule, nowMs } = this.#options;
    this.#whenResolved(
      () => resolveTargets(fault, world, random),
      (targets) => {
        const obstacle = this.#whyNotBegin(step);
        if (obstacle !== null) return this.#miss(step, obstacle, 0);
        const { on } = targets;
        const atMs = nowMs();
        this.#options.onInject({ step, on, atMs });
        const {
          what,
          links = [],
          heal,
          ends,
          whyNoEffect,
          ineffectivePart,
        } = injectFault(fault, targets, world, random);
        // Only a drawn step gives a length to a fault that otherwise ends by itself.
        const momentary = step.forMs === null && whyEndsByItself(fault) !== null;
        const injected: InjectedFault = {
          step,
          links,
          injection: { atMs, healedAtMs: null, what, on },
          heal: momentary ? null : heal,
          ...(failuresOf(fault) > 0 && { cancelFailures: heal }),
          ineffectivePart,
          whyNoEffect: () => {
            if (on.length === 0) return `no ${selectsWorkers(step) ? 'worker' : 'replica'} was selected`;
            const actsOnProcess = needsProcess(fault) || fault.kind === 'clock';
            const hasRun = on.some((id) => world.machine(id).livedSince(atMs));
            return actsOnProcess && !hasRun ? 'no process was running' : whyNoEffect();
          },
        };
        this.#record(injected);
        void ends?.then(() => this.#heal(injected));
        if (momentary) this.#lastHealedAtMs = atMs;
        if (failuresOf(fault) > 0) this.#watchFailures(on);
        if (step.forMs === null) this.#waiting -= 1;
        else {
          schedule(step.forMs, 'the end of a fault', () => {
            this.#waiting -= 1;
            this.#heal(injected);
          });
        }
      },
      (...missed) => this.#miss(step, ...missed),
    );
  }

  /**
   * Whether a replica cannot get through all failures of `fail` and `throw` within the time limit for the recovery. Such a
   * fault then ends with its last failure, or when it is healed. A few failures stay pending, and also test the recovery.
   */
  get #failuresOutlastRecovery(): boolean {
    return this.#failures * RESTART_WITHIN_MS > this.#options.recoveryWithinMs;
  }

  #watchFailures(on: readonly NodeId[]): void {
    const { world, nowMs } = this.#options;
    for (const id of on) {
      world.machine(id).effects.onFailure = () => {
        if (this.#failuresOutlastRecovery) this.#lastHealedAtMs = nowMs();
      };
    }
  }

  #queue(step: TimelineStep, spec: MembershipWish): void {
    this.#changes.push(() => this.#change(step, spec));
    if (this.#changes.length === 1) this.#changes[0]?.();
  }

  #change(step: TimelineStep, spec: MembershipWish): void {
    const { world, random, nowMs } = this.#options;
    const next = (): void => {
      this.#changes.shift();
      this.#changes[0]?.();
    };
    const resolve = (): ResolvedChange | null => resolveChange(spec, world, random);
    const missed = (why: string, withinMs: number): void => {
      this.#miss(step, why, withinMs);
      next();
    };
    const proceed = (requested: ResolvedChange): void => {
      if (this.#withdrawn.has(step)) {
        missed('was withdrawn', 0);
        return;
      }
      const change = legalPart(requested, world);
      const atMs = nowMs();
      if (change === null) {
        const what = `membership: ${describeChange(requested) || 'any change'}`;
        this.#record({
          step,
          injection: { atMs, healedAtMs: atMs, what, on: [] },
          heal: null,
          whyNoEffect: () => 'the change was not valid',
        });
        this.#waiting -= 1;
        next();
        return;
      }
      const on = namedIn(change);
      this.#options.onInject({ step, on, atMs });
      const injected: InjectedFault = {
        step,
        injection: { atMs, healedAtMs: null, what: `membership: ${describeChange(change)}`, on },
        heal: null,
        whyNoEffect: () => null,
      };
      this.#record(injected);
      world.changeMembership(change, () => {
        this.#end(injected);
        this.#waiting -= 1;
        next();
      });
    };
    this.#whenResolved(resolve, proceed, missed);
  }

  #miss(step: TimelineStep, why: string, withinMs: number): void {
    this.#waiting -= 1;
    this.#options.onMissed(step, why, withinMs);
  }

  /**
   * Calls `resolve` to find a fault's target replicas, and passes them to `proceed`. If they depend on the
   * leader and there is none, polls until one is elected, or calls `missed` after `LEADER_TIMEOUT_MS`.
   */
  #whenResolved<Resolved>(
    resolve: () => Resolved | null,
    proceed: (resolved: Resolved) => void,
    missed: (why: string, withinMs: number) => void,
  ): void {
    const tryToBegin = (): void => {
      const resolved = resolve();
      if (resolved === null) return;
      this.#awaitingLeader.delete(tryToBegin);
      proceed(resolved);
    };
    const poll = (remainingMs: number): void => {
      // Try all waiting steps, because this one must not overtake an earlier one whose own poll comes later.
      for (const waiting of this.#awaitingLeader) waiting();
      if (!this.#awaitingLeader.has(tryToBegin)) return;
      if (remainingMs > 0) {
        this.#options.schedule(POLL_INTERVAL_MS, 'waiting for a leader to strike', () =>
          poll(remainingMs - POLL_INTERVAL_MS),
        );
      } else {
        this.#awaitingLeader.delete(tryToBegin);
        missed(`was never injected: no leader was elected within ${LEADER_TIMEOUT_MS} ms`, LEADER_TIMEOUT_MS);
      }
    };
    this.#awaitingLeader.add(tryToBegin);
    poll(LEADER_TIMEOUT_MS);
  }

  #heal(injected: InjectedFault): void {
    const { heal, step } = injected;
    if (this.#failuresOutlastRecovery) injected.cancelFailures?.();
    if (heal === null) return;
    injected.heal = null;
    // Later effects belong to other faults. Only an old volume takes effect after its step has ended.
    const why = injected.whyNoEffect();
    if (step.fault.kind !== 'old-volume') injected.whyNoEffect = () => why;
    const { on, atMs } = injected.injection;
    const { world, onMissed, nowMs } = this.#options;
    if (needsProcess(step.fault) && !on.some((id) => world.machine(id).livedSince(atMs))) {
      onMissed(step, `had no effect: no process ran on ${on.join(', ')} while it lasted`, nowMs() - atMs);
    }
    heal();
    this.#end(injected);
  }

  #record(injected: InjectedFault): void {
    injected.injection = { ...injected.injection, writtenAtMs: injected.step.atMs, line: injected.step.line };
    this.#injections.push(injected);
    this.#options.onInjection?.(injected.injection);
  }

  #end(injected: InjectedFault): void {
    const healedAtMs = this.#options.nowMs();
    injected.injection = { ...injected.injection, healedAtMs };
    this.#lastHealedAtMs = healedAtMs;
    this.#onEnded.get(injected.step)?.();
    this.#options.onInjection?.(injected.injection);
  }
}
