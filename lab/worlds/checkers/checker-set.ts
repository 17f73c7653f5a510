import type { Observation } from '../../../src/node/base/observation.ts';
import type { Checker, Finding, Violation, WorldObservation } from './checker.ts';
import { ShadowStateChecker, ShadowStates } from './shadow-state.ts';

/** The result of one checker in one run. */
export interface CheckerResult {
  readonly name: string;
  readonly property: string;
  /** Null if the checker examined nothing, or if its final check did not run. */
  readonly passed: boolean | null;
}

/** A checker with its bound `observe` method. Looking the method up on thirty classes in turn is slow. */
interface Subscriber {
  readonly checker: Checker;
  readonly observe: ((observation: WorldObservation) => Finding) | undefined;
}

/**
 * Passes every event observed in a test cluster to several checkers, each of which verifies one property. A
 * checker that reports a violation is not called again; the others continue.
 */
export class CheckerSet {
  readonly #all: readonly Checker[];
  #active: readonly Subscriber[];
  /**
   * Caches, for each kind of event that a replica can report, the checkers that subscribe to that kind and
   * have not reported a violation yet.
   */
  readonly #byObservationKind = new Map<Observation['kind'], readonly Subscriber[]>();
  readonly #violations: Violation[] = [];
  readonly #shadows = new ShadowStates();
  /** The checkers that have received an event from a replica. */
  readonly #reached = new Set<Checker>();
  #isFinished = false;

  constructor(checkers: readonly Checker[]) {
    this.#all = checkers;
    this.#active = checkers.map((checker) => ({ checker, observe: checker.observe?.bind(checker) }));
    for (const checker of checkers)
      if (checker instanceof ShadowStateChecker) checker.shadows = this.#shadows;
  }

  /** All violations found so far, oldest first. */
  get violations(): readonly Violation[] {
    return this.#violations;
  }

  /**
   * Passes one observed event to the checkers that subscribe to it.
   *
   * @returns The first violation that the event reveals, or null.
   */
  observe(observation: WorldObservation): Violation | null {
    let first: Violation | null = null;
    for (const { checker, observe } of this.#checkersFor(observation)) {
      const finding = observe?.(observation) ?? null;
      if (finding === null) continue;
      const violation = this.#recordViolation(checker, finding, observation.atMs);
      first ??= violation;
    }
    this.#shadows.observe(observation);
    return first;
  }

  /**
   * Runs the end-of-run checks. Call it once, when the cluster is idle.
   *
   * @returns The first violation found, or null.
   */
  finish(atMs: number): Violation | null {
    this.#isFinished = true;
    let first: Violation | null = null;
    for (const { checker } of this.#active) {
      const finding = checker.finish?.(atMs) ?? null;
      if (finding === null) continue;
      const violation = this.#recordViolation(checker, finding, atMs);
      first ??= violation;
    }
    return first;
  }

  results(): CheckerResult[] {
    const failed = new Set(this.#violations.map(({ checker }) => checker));
    return this.#all.map((checker) => {
      const { name, property, hasExamined = this.#reached.has(checker) } = checker;
      const isChecked = hasExamined && (this.#isFinished || checker.finish === undefined);
      return { name, property, passed: failed.has(name) ? false : isChecked || null };
    });
  }

  /**
   * Returns the checkers that subscribe to this kind of observed event. Filtering saves time, because there
   * are thousands of events per second and most checkers need only a few kinds.
   */
  #checkersFor(world: WorldObservation): readonly Subscriber[] {
    if (world.kind !== 'replica') return this.#active;
    const { kind } = world.observation;
    let watching = this.#byObservationKind.get(kind);
    if (watching === undefined) {
      watching = this.#active.filter(({ checker }) => checker.watches?.includes(kind) ?? true);
      this.#byObservationKind.set(kind, watching);
      for (const { checker, observe } of watching) if (observe !== undefined) this.#reached.add(checker);
    }
    return watching;
  }

  /**
   * Records a violation and deactivates its checker. The list of active checkers is replaced, not mutated,
   * because the caller is iterating over it.
   */
  #recordViolation(checker: Checker, finding: string | Violation, atMs: number): Violation {
    const violation =
      typeof finding === 'string' ? { checker: checker.name, message: finding, atMs } : finding;
    this.#violations.push(violation);
    this.#active = this.#active.filter((other) => other.checker !== checker);
    this.#byObservationKind.clear();
    return violation;
  }
}
