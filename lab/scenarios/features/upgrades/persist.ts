import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

const RETRY_DELAY_MS = 100;

/**
 * Repeats `attempt` while the simulation runs, until it returns null. If the scenario's time for recovery and for
 * membership changes runs out first, the obstacle that it returned last becomes a violation.
 *
 * @param attempt - Must settle in virtual time, for example through the timeouts of its calls.
 */
export async function persist(
  { scenario, cluster, report, runUntil, isOver }: SimulatedRun,
  checker: string,
  attempt: () => Promise<string | null> | string | null,
): Promise<void> {
  const withinMs = scenario.expect.recoveryWithinMs + (scenario.expect.membershipWithinMs ?? 0);
  const deadlineMs = cluster.nowMs + withinMs;
  let obstacle: string | null = 'a call did not end';
  while (!isOver()) {
    if (cluster.nowMs >= deadlineMs) {
      report(checker, `${withinMs} ms after the faults, ${obstacle}`);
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
