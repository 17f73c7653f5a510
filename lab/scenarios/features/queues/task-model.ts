// A naive model of a queue, written from the rules in docs/reference/queues.md. It is plain data, so a restore can return to a copy.
import type { Report } from '../../../../src/definition/protocol/queues.ts';

export interface Addition {
  readonly serial: number;
  readonly group: string | undefined;
  /** Counts the additions. An imported row brings a place of its own, and has null, which precedes and follows no other. */
  readonly place: number | null;
  readonly addedMs: number;
  /** The date that a user has chosen for the next attempt. */
  readonly notBeforeMs: number | null;
}

export interface Claim {
  readonly id: string;
  readonly group: string | undefined;
  readonly token: number;
  readonly lease: number;
}

export interface ModelTask extends Addition {
  readonly id: string;
  readonly state: 'waiting' | 'running' | 'dead';
  readonly attempts: number;
  /** A `delayed` task still waits for the date of its `add`, and a `postponed` one has had a date from `put`. A `used` one has run or died. */
  readonly stage: 'new' | 'delayed' | 'postponed' | 'used';
  /** True until an attempt has begun with the payload of the latest `add`. */
  readonly isOwed: boolean;
  /** The claim on which a report counts. */
  readonly claim?: Claim | undefined;
  /** The token of the latest attempt that the end of a lease has failed. */
  readonly lostToken?: number | undefined;
}

export interface QueueState {
  readonly tasks: Map<string, ModelTask>;
  /** Each `add` that waits for the end of an attempt. */
  readonly later: Map<string, Addition>;
  /** The claims that last although their tasks were deleted or stopped. */
  readonly stopped: Map<string, Claim>;
  readonly limits: Map<string, number | undefined>;
  /** Undefined stands for the whole queue. */
  readonly paused: Set<string | undefined>;
  /** The ends for which `taskEnded` has yet to run. */
  readonly ends: End[];
}

export interface End {
  readonly id: string;
  readonly serial: number;
  readonly outcome: 'succeeded' | 'dead';
}

export interface ModelSettings {
  readonly attemptsMax: number;
  readonly ordered: boolean;
  readonly groupConcurrency: number | undefined;
  readonly hasTaskEnded: boolean;
}

interface Listener {
  /** A report or the end of a lease has ended a claim, so its task may run elsewhere. */
  onReleased(claim: Claim): void;
  onStopped(claim: Claim): void;
}

export class TaskModel {
  state: QueueState = {
    tasks: new Map(),
    later: new Map(),
    stopped: new Map(),
    limits: new Map(),
    paused: new Set(),
    ends: [],
  };
  readonly settings: ModelSettings;
  readonly #listener: Listener;
  #additions = 0;

  constructor(settings: ModelSettings, listener: Listener) {
    this.settings = settings;
    this.#listener = listener;
  }

  copyState(): QueueState {
    const { tasks, later, stopped, limits, paused, ends } = this.state;
    return {
      tasks: new Map(tasks),
      later: new Map(later),
      stopped: new Map(stopped),
      limits: new Map(limits),
      paused: new Set(paused),
      ends: [...ends],
    };
  }

  isRunning(id: string, token: number): boolean {
    const task = this.state.tasks.get(id);
    return task?.state === 'running' && task.claim?.token === token;
  }

  isPaused(group: string | undefined): boolean {
    return this.state.paused.has(undefined) || this.state.paused.has(group);
  }

  limitOf(group: string | undefined): number {
    const { ordered, groupConcurrency = Infinity } = this.settings;
    return group === undefined
      ? Infinity
      : (this.state.limits.get(group) ?? (ordered ? 1 : groupConcurrency));
  }

  tasksOf(group: string | undefined): ModelTask[] {
    return [...this.state.tasks.values()].filter((task) => task.group === group);
  }

  newAddition(serial: number, group: string | undefined, when: number | Date, dateMs: number): Addition {
    const dueMs = typeof when === 'number' ? dateMs + when : when.getTime();
    this.#additions += 1;
    return {
      serial,
      group,
      place: this.#additions,
      addedMs: dateMs,
      notBeforeMs: dueMs > dateMs ? dueMs : null,
    };
  }

  /** @param isOwn - Whether the command came through the task with this id. */
  add(id: string, addition: Addition, isOwn = false): void {
    const { tasks, later } = this.state;
    if (tasks.get(id)?.state !== 'running') {
      if (!isOwn) later.delete(id);
      this.#takeEffect(id, addition);
    } else if (!isOwn) {
      const earlier = later.get(id) ?? addition;
      later.set(id, earlier.group === addition.group ? { ...earlier, serial: addition.serial } : addition);
    }
  }

  delete(id: string, isOwn = false): void {
    if (!isOwn) {
      this.#stopClaim(id);
      this.state.later.delete(id);
    }
    this.state.tasks.delete(id);
  }

  /** Stores a task as waiting or dead. @param dateMs - The date that the `put` has written, if any. */
  put(task: ModelTask, state: 'waiting' | 'dead', dateMs: number | null, isOwn: boolean): void {
    if (!isOwn) this.#stopClaim(task.id);
    const isPostponed = dateMs !== null && task.stage === 'new';
    const stage = state === 'dead' ? 'used' : isPostponed ? 'postponed' : task.stage;
    const notBeforeMs = dateMs ?? (task.state === 'dead' && state === 'waiting' ? null : task.notBeforeMs);
    this.#set({ ...task, state, stage, notBeforeMs, claim: undefined, lostToken: undefined });
  }

  claim(task: ModelTask, claim: Claim): void {
    const attempts = task.attempts + 1;
    this.#set({
      ...task,
      state: 'running',
      stage: 'used',
      isOwed: false,
      notBeforeMs: null,
      attempts,
      claim,
    });
  }

  report([id, token, outcome]: Report): void {
    const { tasks, stopped } = this.state;
    const task = tasks.get(id);
    if (stopped.get(id)?.token === token) this.endStoppedClaim(id);
    if (task === undefined) return;
    const isRunning = this.isRunning(id, token);
    const attempts = Math.max(0, task.attempts - 1);
    if (isRunning) this.#listener.onReleased(task.claim as Claim);
    if (outcome === true && task.claim?.token === token) {
      tasks.delete(id);
      this.#noteEnd(task, 'succeeded');
    } else if (isRunning && outcome === false)
      this.#set({ ...task, state: 'waiting', attempts, claim: undefined });
    else if (isRunning) this.#fail(task);
    else if (task.lostToken === token && typeof outcome === 'boolean') {
      const refunded = { ...task, attempts, lostToken: undefined };
      const waitsAgain = task.state === 'dead' || task.claim?.token === token;
      this.#set(waitsAgain ? { ...refunded, state: 'waiting', claim: undefined } : refunded);
    }
    this.settle();
  }

  /** Called when the end of its lease has taken a task from its worker. */
  lose(task: ModelTask): void {
    this.#listener.onReleased(task.claim as Claim);
    this.#fail({ ...task, lostToken: task.claim?.token });
  }

  endStoppedClaim(id: string): void {
    this.#listener.onReleased(this.state.stopped.get(id) as Claim);
    this.state.stopped.delete(id);
  }

  /** Lets each `add` take effect whose attempt has ended. */
  settle(): void {
    const { tasks, later } = this.state;
    for (const [id, addition] of later) {
      if (tasks.get(id)?.state === 'running') continue;
      later.delete(id);
      this.#takeEffect(id, addition);
    }
  }

  #takeEffect(id: string, addition: Addition): void {
    const task = this.state.tasks.get(id);
    const stage = addition.notBeforeMs === null ? 'new' : 'delayed';
    const added: ModelTask = { ...addition, id, state: 'waiting', attempts: 0, stage, isOwed: true };
    if (task === undefined || task.group !== addition.group) this.#set(added);
    else if (task.state === 'waiting')
      this.#set({ ...task, serial: addition.serial, isOwed: true, claim: undefined });
    else if (this.settings.ordered && task.group !== undefined)
      this.#set({ ...added, stage: 'used', place: task.place, addedMs: task.addedMs });
    else this.#set(added);
  }

  #fail(task: ModelTask): void {
    this.#set({ ...task, state: task.attempts < this.settings.attemptsMax ? 'waiting' : 'dead' });
  }

  #stopClaim(id: string): void {
    const { state, claim } = this.state.tasks.get(id) ?? {};
    if (state !== 'running' || claim === undefined) return;
    this.state.stopped.set(id, claim);
    this.#listener.onStopped(claim);
  }

  #set(task: ModelTask): void {
    if (task.state === 'dead' && this.state.tasks.get(task.id)?.state !== 'dead') this.#noteEnd(task, 'dead');
    this.state.tasks.set(task.id, task);
  }

  #noteEnd({ id, serial }: ModelTask, outcome: End['outcome']): void {
    if (this.settings.hasTaskEnded) this.state.ends.push({ id, serial, outcome });
  }
}

export function describe(
  task: Pick<ModelTask, 'id' | 'state' | 'serial' | 'group' | 'attempts'> | undefined,
): string {
  if (task === undefined) return 'no task';
  const { id, state, serial, group = 'none', attempts } = task;
  return `the ${state} task ${id} (job ${serial}, group ${group}, ${attempts} attempts)`;
}
