import type { Observation } from '../../src/node/observing/observation.ts';
import type { Checker, Violation, WorldObservation } from './checker.ts';
import { ShadowStateChecker, ShadowStates } from './shadow-state.ts';

/** The result of one checker in one run. */
export interface CheckerResult {
  readonly name: string;
  readonly property: string;
  readonly passed: boolean;
}

/**
 * Passes every event observed in a test cluster to several checkers, each of which verifies one property. A
 * checker that reports a violation is not called again; the others continue.
 */
export class CheckerSet {
  readonly #all: readonly Checker[];
  #active: readonly Checker[];
  /**
   * Caches, for each kind of event that a replica can report, the checkers that subscribe to that kind and
   * have not reported a violation yet.
   */
  readonly #byObservationKind = new Map<Observation['kind'], readonly Checker[]>();
  readonly #violations: Violation[] = [];
  readonly #shadows = new ShadowStates();

  constructor(checkers: readonly Checker[]) {
    this.#all = checkers;
    this.#active = checkers;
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
    for (const checker of this.#checkersFor(observation)) {
      const finding = checker.observe?.(observation) ?? null;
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
    let first: Violation | null = null;
    for (const checker of this.#active) {
      const finding = checker.finish?.(atMs) ?? null;
      if (finding === null) continue;
      const violation = this.#recordViolation(checker, finding, atMs);
      first ??= violation;
    }
    return first;
  }

  results(): CheckerResult[] {
    const failed = new Set(this.#violations.map(({ checker }) => checker));
    return this.#all.map(({ name, property }) => ({ name, property, passed: !failed.has(name) }));
  }

  /**
   * Returns the checkers that subscribe to this kind of observed event. Filtering saves time, because there
   * are thousands of events per second and most checkers need only a few kinds.
   */
  #checkersFor(world: WorldObservation): readonly Checker[] {
    if (world.kind !== 'replica') return this.#active;
    const { kind } = world.observation;
    let watching = this.#byObservationKind.get(kind);
    if (watching === undefined) {
      watching = this.#active.filter(({ watches }) => watches === undefined || watches.includes(kind));
      this.#byObservationKind.set(kind, watching);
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
    this.#active = this.#active.filter((other) => other !== checker);
    this.#byObservationKind.clear();
    return violation;
  }
}
