import type { Violation } from '../../checkers/checker.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { KvCluster } from '../../world/simulated/checked-group.ts';

/** The parts of a run that the lab's operator works with. */
export interface OperatorOptions {
  readonly scenario: Scenario;
  readonly cluster: KvCluster;
  readonly found: (violation: Violation) => void;
  /** Runs the simulation until `atMs` or until `when` returns true. */
  readonly runUntil: (atMs: number, when: () => boolean) => Promise<void>;
  /** Whether the run has found a violation or was cut short. */
  readonly isOver: () => boolean;
}

const RETRY_DELAY_MS = 100;

/**
 * Repeats `attempt` while the simulation runs, until it returns null. If the scenario's time for recovery and for
 * membership changes runs out first, the obstacle that it returned last becomes a violation.
 *
 * @param attempt - Must settle in virtual time, for example through the timeouts of its calls.
 */
export async function persist(
  { scenario, cluster, found, runUntil, isOver }: OperatorOptions,
  checker: string,
  attempt: () => Promise<string | null> | string | null,
): Promise<void> {
  const withinMs = scenario.expect.recoveryWithinMs + (scenario.expect.membershipWithinMs ?? 0);
  const deadlineMs = cluster.nowMs + withinMs;
  let obstacle: string | null = 'a call did not end';
  while (!isOver()) {
    if (cluster.nowMs >= deadlineMs) {
      found({ checker, message: `${withinMs} ms after the faults, ${obstacle}`, atMs: cluster.nowMs });
      return;
    }
    let hasEnded = false;
    void Promise.resolve(attempt()).then((outcome) => {
      obstacle = outcome;
      hasEnded = true;
    });
    await runUntil(deadlineMs, () => hasEnded);
    if (obstacle === null) return;
    await runUntil(cluster.nowMs + RETRY_DELAY_MS, () => false);
  }
}

/** Whether the error is one of Kontiki's documented ones, and not a programming error. */
export function isDocumented(error: unknown): boolean {
  return String(Object(error).code).startsWith('KONTIKI_');
}
