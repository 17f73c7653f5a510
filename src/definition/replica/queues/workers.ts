// Describes the workers of a queue from their leases. The cost grows with the number of workers, and not with that of the tasks.
import { WORKER_HUNG_MS } from '../../../common/status/task-wait.ts';
import { startOf } from '../../declaration/task-row.ts';
import type { WorkerSummary } from '../../protocol/inspection.ts';
import { glanceAtTask } from '../../protocol/stored-task.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { LeaseRow, LeaseTable } from '../leases/lease-table.ts';
import type { TaskTable } from './task-table.ts';
import { isDue } from './waiting-tasks.ts';

export class Workers {
  readonly all: readonly WorkerSummary[];
  readonly #table: TaskTable;
  readonly #dateMs: number;
  /** The key is null for the workers that take the tasks of all groups. */
  readonly #byGroup: ReadonlyMap<string | null, readonly WorkerSummary[]>;

  constructor(table: TaskTable, leases: LeaseTable, dateMs: number) {
    this.#table = table;
    this.#dateMs = dateMs;
    const due = new Map<string | null, boolean>();
    const hasDueTask = (group: string | null): boolean =>
      due.getOrInsertComputed(group, () => isDue(table.turns.outlook(group ?? undefined), dateMs));
    this.all = Array.from(leases.lasting('queue', table.store.name), (one) =>
      this.#describe(one, hasDueTask),
    );
    this.#byGroup = Map.groupBy(this.all, ({ group }) => group);
  }

  /** Returns the workers that may claim the tasks of a group, or those without one. */
  of(group: string | undefined): readonly WorkerSummary[] {
    const own = group === undefined ? undefined : this.#byGroup.get(group);
    return [...(this.#byGroup.get(null) ?? []), ...(own ?? [])];
  }

  /**
   * Whether a task is due that no worker can take. Hung workers count only if all are hung, which the status reports by itself. The
   * search passes only groups that have a worker.
   */
  hasUnservedTask(): boolean {
    const working = this.all.filter(({ isHung }) => !isHung);
    const served = new Set((working.length === 0 ? this.all : working).map(({ group }) => group));
    if (served.has(null)) return false;
    return this.#table.turns.dueGroups(this.#dateMs).some((group) => !served.has(group ?? null));
  }

  /**
   * Only the application knows whether a long task will end. So a worker is hung once its silence does harm: it has no free place, and
   * has begun no task for `WORKER_HUNG_MS` although one is due. Without a due task, it has half of the queue's `timeoutMs`.
   */
  #describe(
    { id, caller, worker, round, full }: LeaseRow,
    hasDueTask: (group: string | null) => boolean,
  ): WorkerSummary {
    const { store, stopped, settings } = this.#table;
    const [process = '', concurrency = null, group = null] = worker ?? [];
    const low = sortKey(['running', id]) as string;
    const index = store.treeOf('state');
    // The running tasks of a lease are in the order of their rounds.
    const ends = [false, true].flatMap((isLast) => [...index.values(low, low + PREFIX_END, isLast).take(1)]);
    const stops = stopped.ofLease(id);
    const starts = [...ends.map((row) => startOf(glanceAtTask(row))), ...stops.map((one) => one.startedAt)];
    const known = starts.filter((dateMs) => dateMs !== undefined);
    const running = index.count(low, low + PREFIX_END);
    // Only the worker knows its free places, because the functions of a lease that it has lost may still take some.
    const silentMs = full !== undefined && full[0] === round ? this.#dateMs - full[1] : 0;
    return {
      lease: id,
      caller: caller ?? null,
      process: process || null,
      group,
      concurrency,
      running,
      stopping: stops.length,
      busySince: known.length === 0 ? null : Math.min(...known),
      isHung: silentMs >= WORKER_HUNG_MS && (hasDueTask(group) || silentMs >= settings.timeoutMs / 2),
    };
  }
}
