import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

const PROPERTIES = {
  'tasks-kept':
    'A task stays in its queue until an attempt has done its work, or a command or an operator has deleted it',
  'adds-run':
    'After `add`, an attempt begins with that id and that payload, unless a running task has added itself',
  'claims-last':
    'A claim lasts until its worker reports or its lease ends, its signal aborts if its task is stopped from outside, and no report of a former cluster counts',
  'attempts-counted':
    'An attempt counts just if its task may be to blame, and a task dies at the failure of its last attempt',
  'grace-given': 'A worker that closes claims no more, and aborts its signals at the end of `graceMs`',
  'dates-obeyed':
    'No task is claimed before the date that a user gave it, and tasks without a date begin in the order of their `add`',
  'limits-hold': 'No claim exceeds the limit of a group or a worker, or is made during a pause',
  'order-kept': 'The tasks of an ordered group run in the order of their `add`, and none passes a dead one',
  'ends-reported':
    '`taskEnded` takes effect once for each success and each death, and in the same entry unless it fails',
  'fence-holds':
    'A command through a task or a lease takes effect just while that claim or lease lasts, each claim starts one attempt, and `leaseEnded` runs once',
  'signals-precede':
    'The signal of a task or a lease aborts before the cluster releases it, unless an operator has ended the lease',
  'stops-obeyed':
    'An operator stops just the attempt that the request names, and ends just the leases that the caller had at the preview',
  'tasks-shown': 'A task has a start just while it runs, and a page has only tasks that pass its filters',
  'tokens-rise': 'The tokens of each entry are greater than those of all earlier entries',
  'backlog-drains':
    'Once the faults have ended, every task that is due succeeds or dies, every worker can close, and every lease ends',
} as const;

export type CheckerName = keyof typeof PROPERTIES;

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
    const { deploys, shortage, restore } = scenario.workload.queues ?? {};
    const isExpected =
      OWN_REASONS.includes(reason) ||
      (deploys && reason === 'unknown-command') ||
      (deploys && /(has no (queue|table)|does not declare) tasks/.test(cause.message)) ||
      (restore && reason === 'cluster-changed') ||
      (shortage && reason === 'short-of-memory') ||
      isExcused(scenario, error, ['KONTIKI_LEASE_LOST']);
    if (!isExpected) this.#run.report('tasks-kept', `${call} threw ${describeUnexcused(error)}`);
    return reason;
  }
}
