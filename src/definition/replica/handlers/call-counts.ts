// Counts the commands and queries of a definition by name and outcome. Every replica applies each command, and a restart applies it
// again. So only the replica that appended a command as the leader counts it, when it first applies it. A term has one leader, so
// the sum over the members has each command at most once, and none whose entry was lost in an election.
import { CommandRefused } from '../../../common/errors.ts';
import type { MetricSample } from '../../../metrics/catalogue.ts';
import { samplesOf } from '../../../metrics/labelled-samples.ts';
import type { PluginMetrics } from '../../../metrics/plugin-metrics.ts';
import { isInstance } from '../../../platform/thrown-value.ts';
import type { Index, Position, Term } from '../../../raft/log/entry.ts';
import type { Outcome } from '../../base/envelope.ts';
import type { Plan } from '../../declaration/plan.ts';
import { LEASE_CALL } from '../../protocol/leases.ts';
import { addressIn } from '../../protocol/queues.ts';
import { type QueueChanges, TASK_STATES, type TaskChange } from '../queues/task-changes.ts';

/** A command is `repeated` if the record of its idempotency key has answered it, so that no handler ran. */
export type CallOutcome = 'ok' | 'refused' | 'failed' | 'repeated';

type Tally = Partial<Record<CallOutcome, number>>;

/** The label of all names that the code does not declare. A caller chooses those, and could otherwise add any number of series. */
const UNDECLARED = '#undeclared';

export const outcomeOfError = (error: unknown): CallOutcome =>
  isInstance(error, CommandRefused) ? 'refused' : 'failed';

export const outcomeOfAnswer = ([isAnswer]: Outcome): CallOutcome => (isAnswer === 1 ? 'ok' : 'refused');

/**
 * Returns the label for the name of a call. The calls of workers have the name of their queue, without the group, which a caller
 * chooses. The result is the plan's own string, because a decoded one can be a slice that keeps its whole entry in memory.
 */
function labelOf(name: unknown, declared: ReadonlyMap<string, unknown>, { queues }: Plan): string {
  if (name === LEASE_CALL) return LEASE_CALL;
  const queue = typeof name === 'string' ? addressIn(name)?.queue : undefined;
  const [names, wanted] = queue === undefined ? [declared, name as string] : [queues, queue];
  return names.has(wanted) ? (names.keys().find((one) => one === wanted) as string) : UNDECLARED;
}

/** The counts of the commands, or of the queries. A declared name has a series for each outcome from the start, so that `increase` sees its first call. */
class Tallies {
  readonly #declared: ReadonlyMap<string, unknown>;
  readonly #plan: Plan;
  readonly #zeros: Tally;
  readonly #byName = new Map<unknown, Tally>();

  constructor(declared: ReadonlyMap<string, unknown>, plan: Plan, zeros: Tally) {
    this.#declared = declared;
    this.#plan = plan;
    this.#zeros = zeros;
  }

  add(name: unknown, outcome: CallOutcome): void {
    const tally =
      (this.#declared.has(name as string) ? this.#byName.get(name) : undefined) ??
      this.#byName.getOrInsertComputed(this.labelOf(name), () => ({ ...this.#zeros }));
    tally[outcome] = (tally[outcome] ?? 0) + 1;
  }

  samples<Label extends string>(label: Label): MetricSample<Label | 'outcome'>[] {
    const declared = [...this.#declared.keys(), ...this.#plan.queues.keys()];
    const tallies = new Map([...declared.map((name) => [name, this.#zeros] as const), ...this.#byName]);
    return samplesOf(label, 'outcome', tallies as Map<string, Tally>);
  }

  labelOf(name: unknown): string {
    return labelOf(name, this.#declared, this.#plan);
  }
}

export class CallCounts {
  readonly #commands: Tallies;
  readonly #queries: Tallies;
  /** The latest term in which this replica has appended commands. */
  #ledTerm: Term = 0;
  /** The index of the last command that was counted. A replica that reopens its storage may apply it again. */
  #countedIndex: Index = 0;
  /** With `replicate: 'writes'`, the commands that have run in `#ledTerm`, and are not applied yet. */
  readonly #evaluated = new Map<Index, readonly [name: string, outcome: CallOutcome]>();
  /** Every declared queue has its series from the start, so that `increase` sees the first change. */
  readonly #tasks: ReadonlyMap<string, Record<TaskChange, number>>;

  constructor(plan: Plan) {
    const { commands, queries, queues } = plan;
    const none = { waiting: 0, running: 0, dead: 0, succeeded: 0, deleted: 0, failed: 0 };
    this.#tasks = new Map(queues.keys().map((name) => [name, { ...none }]));
    this.#commands = new Tallies(commands, plan, { ok: 0, refused: 0, failed: 0, repeated: 0 });
    this.#queries = new Tallies(queries, plan, { ok: 0, refused: 0, failed: 0 });
  }

  /** Called when this replica appends commands. If it leads again before it has applied those of an earlier term, they are not counted. */
  onLeading(term: Term): void {
    if (term === this.#ledTerm) return;
    this.#ledTerm = term;
    this.#evaluated.clear();
  }

  /** Called when the leader has run a command on its draft. */
  onEvaluated({ index, term }: Position, name: string, outcome: CallOutcome): void {
    this.onLeading(term);
    this.#evaluated.set(index, [name, outcome]);
  }

  /** Called with each entry of `replicate: 'writes'`. */
  onWritesApplied({ index, term }: Position): void {
    if (this.#evaluated.size === 0) return;
    // Terms never decrease in a log, so the remaining commands were lost.
    if (term > this.#ledTerm) this.#evaluated.clear();
    const command = term === this.#ledTerm ? this.#evaluated.get(index) : undefined;
    if (command === undefined) return;
    this.#evaluated.delete(index);
    this.#commands.add(command[0], command[1]);
  }

  /** Called with each entry of `replicate: 'commands'`. */
  onReplayed({ index, term }: Position, call: unknown, outcome: CallOutcome): void {
    if (term !== this.#ledTerm || index <= this.#countedIndex) return;
    this.#countedIndex = index;
    this.#commands.add(Object(call)[1], outcome);
  }

  onQuery(call: unknown, outcome: CallOutcome): void {
    this.#queries.add(Object(call)[1], outcome);
  }

  /** Called when the leader has run the handler that makes the changes. */
  onQueueChanged({ queue, counts }: QueueChanges): void {
    const totals = this.#tasks.get(queue) as Record<TaskChange, number>;
    for (const change in counts) totals[change as TaskChange] += counts[change as TaskChange] ?? 0;
  }

  /** Returns the name under which metrics and events show a command. */
  labelOfCommand(name: string): string {
    return this.#commands.labelOf(name);
  }

  metrics(): Partial<PluginMetrics> {
    const ofQueues = (kind: 'failed' | 'dead'): MetricSample<'queue'>[] =>
      [...this.#tasks].map(([queue, counts]) => ({ labels: { queue }, value: counts[kind] }));
    return {
      raft_definition_task_changes_total: [...this.#tasks].flatMap(([queue, counts]) =>
        TASK_STATES.map((state) => ({ labels: { queue, state }, value: counts[state] })),
      ),
      raft_definition_task_failures_total: ofQueues('failed'),
      raft_definition_task_deaths_total: ofQueues('dead'),
      raft_definition_commands_total: this.#commands.samples('command'),
      raft_definition_queries_total: this.#queries.samples('query'),
    };
  }
}
