import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import { decodeTask } from '../../../../src/definition/protocol/stored-task.ts';
import type { Database } from '../../../../src/definition/tables/database.ts';
import type { Encoded } from '../../../../src/definition/tables/row-writer.ts';
import { PREFIX_END } from '../../../../src/definition/tables/sort-key.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { type Act, type Job, QUEUE } from './depot.ts';
import { claimName, type Holdings, leaseName } from './holdings.ts';
import type { Verdicts } from './verdicts.ts';

type Task = TaskRow<Job>;

const isLive = (task: Task | undefined): boolean => task !== undefined && task.state !== 'dead';
const tokenOf = (task: Task | undefined): number | undefined =>
  task?.state === 'running' ? task.claim?.[0] : undefined;

/** Judges what each committed entry does to the depot, when the first replica applies it. */
export class QueueHistory {
  /** The serials of the jobs whose work an attempt has done. */
  readonly done = new Set<number>();
  /** The leases that a holder was granted. */
  readonly granted = new Set<number>();
  tasks: ReadonlyMap<string, Task> = new Map();
  readonly #run: SimulatedRun;
  readonly #verdicts: Verdicts;
  readonly #holdings: Holdings;
  readonly #attemptsMax: number;
  readonly #decoded = new Map<Encoded, Task>();
  #index: Index = 0;
  #acts = 0;
  #highestToken = 0;

  constructor(run: SimulatedRun, verdicts: Verdicts, holdings: Holdings, attemptsMax: number) {
    this.#run = run;
    this.#verdicts = verdicts;
    this.#holdings = holdings;
    this.#attemptsMax = attemptsMax;
  }

  onApplied(index: Index, database: Database): void {
    if (index <= this.#index) return;
    this.#index = index;
    const before = this.tasks;
    this.tasks = this.#tasksIn(database);
    const acts: Act[] = [];
    for (const store = database.store('acts'); this.#acts < (store?.size ?? 0); this.#acts += 1)
      acts.push(store?.get(this.#acts) as Act);
    const tokens = acts.map(({ token }) => token);
    for (const act of acts) this.#checkAct(act, before);
    for (const task of before.values()) if (task !== this.tasks.get(task.id)) this.#checkChange(task, acts);
    for (const task of this.tasks.values()) {
      const token = tokenOf(task);
      if (token === undefined || token === tokenOf(before.get(task.id))) continue;
      tokens.push(token);
      this.#checkClaim(task, before.get(task.id));
    }
    for (const token of tokens)
      this.#verdicts.require(
        'tokens-rise',
        token > this.#highestToken,
        () => `entry ${index} has the token ${token}, but an earlier one had ${this.#highestToken}`,
      );
    this.#highestToken = Math.max(this.#highestToken, ...tokens);
  }

  /** Reads the stored rows, because the replica's code may lack the queue. */
  #tasksIn(database: Database): Map<string, Task> {
    const rows = database.store(QUEUE)?.treeOf(undefined).values('', PREFIX_END) ?? [];
    const tasks = Array.from(rows as Iterable<Encoded>, (encoded) =>
      this.#decoded.getOrInsertComputed(encoded, () => decodeTask(encoded) as Task),
    );
    return new Map(tasks.map((task) => [task.id, task]));
  }

  #checkAct(act: Act, before: ReadonlyMap<string, Task>): void {
    const verdicts = this.#verdicts;
    if (act.kind === 'add') {
      const task = this.tasks.get(act.id);
      const isRight = isLive(task) && (task?.next ?? task)?.payload.serial === act.serial;
      verdicts.require('tasks-kept', isRight, () => `adding job ${act.serial} has left ${describe(task)}`);
    } else if (act.kind === 'note' || act.kind === 'finish')
      verdicts.require(
        'fence-holds',
        tokenOf(before.get(act.id)) === act.claim,
        () => `${claimName(act.id, act.claim)} passed the fence, but met ${describe(before.get(act.id))}`,
      );
    else if (act.kind === 'take' || act.kind === 'end') {
      const name = leaseName(act.lease);
      verdicts.require(
        'fence-holds',
        !this.#holdings.isReleased(name) && (act.kind === 'end' || act.lease === act.expected),
        () => `${name} ${act.kind === 'end' ? 'ended twice' : 'passed the fence, although it does not last'}`,
      );
      if (act.kind === 'end') this.#holdings.onReleased(name);
    }
  }

  #checkChange(before: Task, acts: readonly Act[]): void {
    const { id, payload } = before;
    const after = this.tasks.get(id);
    const claim = claimName(id, tokenOf(before));
    if (acts.some((act) => (act.kind === 'cancel' || act.kind === 'finish') && act.id === id)) {
      this.#holdings.onDeleted(claim);
      return;
    }
    if (after?.payload.serial !== payload.serial)
      this.#verdicts.require(
        'tasks-kept',
        this.done.has(payload.serial) ||
          (after !== undefined && (before.next !== undefined || acts.some(({ kind }) => kind === 'add'))),
        () => `${describe(before)} is lost, because no attempt has done its work`,
      );
    else if (after.state === 'dead')
      this.#verdicts.require(
        'tasks-kept',
        after.attempts >= this.#attemptsMax,
        () => `${describe(after)} has died before its last attempt: ${after.error}`,
      );
    if (before.state === 'running' && tokenOf(after) !== tokenOf(before)) this.#holdings.onReleased(claim);
  }

  /** A round can report on a task and claim it again. A date has only whole milliseconds. */
  #checkClaim(task: Task, before: Task | undefined): void {
    const { scenario, cluster } = this.#run;
    const isDue = cluster.nowMs + 1 >= task.payload.notBeforeMs || hasFault(scenario, 'clock');
    this.#verdicts.require(
      'tasks-kept',
      isDue && before !== undefined && task.attempts <= this.#attemptsMax,
      () => `${describe(before)} was claimed, although it is not due`,
    );
  }
}

export function describe(task: Task | undefined): string {
  if (task === undefined) return 'no task';
  const { id, state, payload, attempts, claim } = task;
  return `the ${state} task ${id} (job ${payload.serial}, ${attempts} attempts, latest claim ${claim?.[0] ?? 'none'})`;
}
