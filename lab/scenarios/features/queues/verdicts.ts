import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

const PROPERTIES = {
  'tasks-kept':
    'A task stays in its queue until it has succeeded, is dead only after its last attempt, and is not claimed before its delay has passed',
  'fence-holds':
    'A command through a task or a lease takes effect just while that claim or lease lasts, each claim starts one attempt, and `leaseEnded` runs once',
  'signals-precede': 'The signal of a task or a lease aborts before the cluster releases it',
  'tokens-rise': 'The tokens of each entry are greater than those of all earlier entries',
  'backlog-drains':
    'Once the faults have ended, every task that is due succeeds or dies, every worker can close, and every lease ends',
} as const;

type CheckerName = keyof typeof PROPERTIES;

/** The refusals that the depot's callers expect. */
const OWN_REASONS: readonly unknown[] = ['taken', 'task-lost', 'lease-lost'];

/** The checkers of queues and leases. */
export class Verdicts {
  readonly checkers = Object.entries(PROPERTIES).map(([name, property]) => ({
    name,
    property: `${property} (docs/reference/queues.md).`,
    hasExamined: false,
  }));
  readonly #run: SimulatedRun;

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  require(name: CheckerName, holds: boolean, describe: () => string): void {
    for (const checker of this.checkers) if (checker.name === name) checker.hasExamined = true;
    if (!holds) this.#run.report(name, describe());
  }

  /** Judges the error of a call, and returns its reason. */
  onError(call: string, error: unknown): unknown {
    const { scenario } = this.#run;
    const cause = Object(Object(error).reason === 'retry-failed' ? Object(error).cause : error);
    const reason = cause.details?.reason ?? cause.reason;
    const { deploys, shortage } = scenario.workload.queues ?? {};
    const isExpected =
      OWN_REASONS.includes(reason) ||
      (deploys && reason === 'unknown-command') ||
      (shortage && reason === 'short-of-memory') ||
      isExcused(scenario, error, ['KONTIKI_LEASE_LOST']);
    if (!isExpected) this.#run.report('tasks-kept', `${call} threw ${describeUnexcused(error)}`);
    return reason;
  }
}
