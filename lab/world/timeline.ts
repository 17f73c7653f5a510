import type { Random } from '../../src/doors/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { WorldObservation } from '../checkers/checker.ts';
import { resolveTargets, strike } from '../faults/fault.ts';
import { legalPart } from '../faults/legal-change.ts';
import { describeChange, namedIn } from '../faults/membership.ts';
import type { StrikingFault } from '../faults/strike.ts';
import { about, triggerOf } from '../faults/trigger.ts';
import { resolveWish } from '../faults/wish.ts';
import type { Injection } from '../report/run-result.ts';
import { needsProcess, whyMomentary } from '../scenario/fault-traits.ts';
import type { Fault, MembershipWish, TimelineStep } from '../scenario/scenario.ts';
import type { OrderedChange, World } from './world.ts';

/** How long a fault that targets the leader waits for one to be elected. */
const LEADER_WITHIN_MS = 10_000;
const LOOK_EVERY_MS = 10;
/**
 * The longest delay between a burst of writes and its fault. The delay is random, so the writes may be at any
 * stage of replication.
 */
const BURST_BEFORE_MS = 5;

/** A timeline step at the moment its fault is injected, with the affected replicas. */
export interface Struck {
  readonly step: TimelineStep;
  readonly on: readonly NodeId[];
  readonly atMs: number;
}

interface StruckFault {
  readonly step: TimelineStep;
  injection: Injection;
  /** Ends the fault. Null if there is nothing left to heal. */
  heal: (() => void) | null;
}

export interface TimelineOptions {
  readonly world: World;
  readonly random: Random;
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  /** Sends this many concurrent writes to the leader. If omitted, bursts are skipped. */
  readonly burst?: (writes: number) => void;
  /** Called just before a fault is injected. */
  readonly onStrike: (struck: Struck) => void;
  /** Called when a fault has been injected, and again when it ends. */
  readonly onInjection?: ((injection: Injection) => void) | undefined;
  /**
   * Called when a fault had no target or no effect. `why` completes a sentence that starts with "the fault".
   * `withinMs` is how long the fault waited or lasted.
   */
  readonly onMissed: (step: TimelineStep, why: string, withinMs: number) => void;
}

/** Injects and heals the faults of a scenario at their scheduled times. */
export class Timeline {
  readonly #options: TimelineOptions;
  readonly #injections: StruckFault[] = [];
  #waiting = 0;
  #isOver = false;
  /** Steps whose time has come but whose trigger event has not occurred yet, oldest first. */
  readonly #triggered: TimelineStep[] = [];
  /** The queue of membership changes that are due. The first one is in progress. */
  readonly #changes: (() => void)[] = [];
  #lastHealedAtMs: number | null = null;
  #startedAtMs = 0;

  constructor(options: TimelineOptions) {
    this.#options = options;
  }

  /** The faults injected so far, in order. */
  get injections(): Injection[] {
    return this.#injections.map(({ injection }) => injection);
  }

  /**
   * Whether every timed fault has healed and every membership change has finished. Steps that are waiting for
   * a trigger event are ignored.
   */
  get done(): boolean {
    return this.#waiting === this.#triggered.length;
  }

  /**
   * When a fault last healed or an instantaneous fault was last injected. Null if neither has happened yet.
   */
  get lastHealedAtMs(): number | null {
    return this.#lastHealedAtMs;
  }

  start(steps: readonly TimelineStep[]): void {
    this.#startedAtMs = this.#options.nowMs();
    for (const [position, step] of steps.entries()) {
      this.#waiting += 1;
      const { fault } = step;
      this.#options.schedule(step.atMs, `fault ${position + 1}`, () => {
        if (this.#isOver) return;
        if (step.when === undefined) this.#afterBurst(step, fault);
        else this.#triggered.push(step);
      });
    }
  }

  /** Injects the fault that has been waiting longest for this observation as its trigger, if there is one. */
  observe(observation: WorldObservation): void {
    if (this.#triggered.length === 0) return;
    const trigger = triggerOf(observation);
    const at = trigger === null ? -1 : this.#triggered.findIndex(({ when }) => when === trigger);
    const [step] = at < 0 ? [] : this.#triggered.splice(at, 1);
    if (step === undefined) return;
    // Inject in a separate event, because the replica is in the middle of a step.
    const fault = about(step.fault, observation.replica);
    this.#options.schedule(0, `a fault at ${trigger}`, () => this.#afterBurst(step, fault));
  }

  /** Heals all active faults and stops injecting new ones. */
  healAll(): void {
    this.#isOver = true;
    for (const step of this.#triggered.splice(0)) {
      const waitedMs = this.#options.nowMs() - this.#startedAtMs - step.atMs;
      this.#miss(step, `was never injected: ${step.when} did not happen`, waitedMs);
    }
    for (const struck of this.#injections) this.#heal(struck);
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
      this.#options.random.integer(0, BURST_BEFORE_MS + 1),
      'a burst is under way',
      begin,
    );
  }

  #begin(step: TimelineStep, fault: StrikingFault): void {
    const { world, random, schedule, nowMs } = this.#options;
    this.#whenResolved(
      () => resolveTargets(fault, world, random),
      (targets) => {
        const { on } = targets;
        const atMs = nowMs();
        this.#options.onStrike({ step, on, atMs });
        const { what, heal } = strike(fault, targets, world, random);
        const momentary = whyMomentary(fault) !== null;
        const struck: StruckFault = {
          step,
          injection: { atMs, healedAtMs: null, what, on },
          heal: momentary ? null : heal,
        };
        this.#keep(struck);
        if (momentary) this.#lastHealedAtMs = atMs;
        if (step.forMs === null) this.#waiting -= 1;
        else {
          schedule(step.forMs, 'the end of a fault', () => {
            this.#waiting -= 1;
            this.#heal(struck);
          });
        }
      },
      (...missed) => this.#miss(step, ...missed),
    );
  }

  #queue(step: TimelineStep, wish: MembershipWish): void {
    this.#changes.push(() => this.#change(step, wish));
    if (this.#changes.length === 1) this.#changes[0]?.();
  }

  #change(step: TimelineStep, wish: MembershipWish): void {
    const { world, random, nowMs } = this.#options;
    const next = (): void => {
      this.#changes.shift();
      this.#changes[0]?.();
    };
    const resolve = (): OrderedChange | null => resolveWish(wish, world, random);
    const missed = (why: string, withinMs: number): void => {
      this.#miss(step, why, withinMs);
      next();
    };
    const go = (wished: OrderedChange): void => {
      const change = legalPart(wished, world);
      const atMs = nowMs();
      if (change === null) {
        const what = `membership: skipped, because it was not valid to ${describeChange(wished) || 'make any change'}`;
        this.#keep({ step, injection: { atMs, healedAtMs: atMs, what, on: [] }, heal: null });
        this.#waiting -= 1;
        next();
        return;
      }
      const on = namedIn(change);
      this.#options.onStrike({ step, on, atMs });
      const struck: StruckFault = {
        step,
        injection: { atMs, healedAtMs: null, what: `membership: ${describeChange(change)}`, on },
        heal: null,
      };
      this.#keep(struck);
      world.changeMembership(change, () => {
        this.#end(struck);
        this.#waiting -= 1;
        next();
      });
    };
    this.#whenResolved(resolve, go, missed);
  }

  #miss(step: TimelineStep, why: string, withinMs: number): void {
    this.#waiting -= 1;
    this.#options.onMissed(step, why, withinMs);
  }

  /**
   * Resolves the targets of a fault and then proceeds. If they depend on the leader, polls until there is
   * one.
   */
  #whenResolved<Whom>(
    resolve: () => Whom | null,
    go: (whom: Whom) => void,
    missed: (why: string, withinMs: number) => void,
    patienceMs = LEADER_WITHIN_MS,
  ): void {
    const whom = resolve();
    if (whom !== null) {
      go(whom);
    } else if (patienceMs > 0) {
      this.#options.schedule(LOOK_EVERY_MS, 'waiting for a leader to strike', () =>
        this.#whenResolved(resolve, go, missed, patienceMs - LOOK_EVERY_MS),
      );
    } else {
      missed(`was never injected: no leader was elected within ${LEADER_WITHIN_MS} ms`, LEADER_WITHIN_MS);
    }
  }

  #heal(struck: StruckFault): void {
    const { heal, step } = struck;
    if (heal === null) return;
    struck.heal = null;
    const { on, atMs } = struck.injection;
    const { world, onMissed, nowMs } = this.#options;
    if (needsProcess(step.fault) && !on.some((id) => world.ranSince(id, atMs))) {
      onMissed(step, `had no effect: no process ran on ${on.join(', ')} while it lasted`, nowMs() - atMs);
    }
    heal();
    this.#end(struck);
  }

  #keep(struck: StruckFault): void {
    struck.injection = { ...struck.injection, writtenAtMs: struck.step.atMs };
    this.#injections.push(struck);
    this.#options.onInjection?.(struck.injection);
  }

  #end(struck: StruckFault): void {
    const healedAtMs = this.#options.nowMs();
    struck.injection = { ...struck.injection, healedAtMs };
    this.#lastHealedAtMs = healedAtMs;
    this.#options.onInjection?.(struck.injection);
  }
}
