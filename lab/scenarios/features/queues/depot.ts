import { CommandRefused } from '../../../../src/common/errors.ts';
import type { Tables } from '../../../../src/definition/declaration/db.ts';
import {
  type AddOptions,
  type Queue,
  type QueueOptions,
  queue,
} from '../../../../src/definition/declaration/queue.ts';
import { table } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';
import type { EndedTask } from '../../../../src/definition/replica/queues/ended-tasks.ts';
import { type AuditedRange, auditRange } from './range-audit.ts';

export const QUEUE = 'tasks';

/** The payload of a task. */
export interface Job {
  /** Unlike the id of a task, this number is never used again. */
  readonly serial: number;
  /** Every attempt at a job that `fails` throws, and every attempt at one that `kills` ends its process. One that `cancels` is deleted from outside, and hangs. */
  readonly kind: 'plain' | 'fails' | 'kills' | 'cancels';
  readonly padding: string;
}

/** One call of a queue's method. A `put` changes the stored task, if there is one. */
export type Step =
  | { readonly do: 'add'; readonly job: Job; readonly options: AddOptions }
  | {
      readonly do: 'put';
      readonly id: string;
      readonly state?: 'waiting' | 'dead';
      readonly delayMs?: number;
    }
  | { readonly do: 'delete'; readonly id: string }
  | { readonly do: 'clear' }
  | { readonly do: 'limit'; readonly group: string; readonly limit: number | undefined };

/** The result of the command `change`. `ids` has the result of each `add`, at the position of its step. */
export interface Changed {
  readonly token: number;
  readonly current: string | null;
  readonly ids: readonly (string | null)[];
}

export const timedId = (serial: number): string => `t${serial}`;
/** `taskEnded` may fail for the jobs with these serials. */
export const isFlaky = (serial: number): boolean => serial % 4 === 0;

/** The record of one run of a handler, from which the checkers learn that its writes were kept. */
export type Act = { readonly token: number } & (
  | { readonly kind: 'ended'; readonly id: string; readonly serial: number; readonly outcome: string }
  | { readonly kind: 'take'; readonly lease: number | null; readonly expected: number }
  | { readonly kind: 'end'; readonly lease: number }
);

interface Shard {
  readonly id: number;
  readonly lease: number | null;
}

const plainTables = {
  acts: table((act: Act & { readonly number: number }) => act.number),
  shards: table((shard: Shard) => shard.id, { lease: (shard: Shard) => shard.lease }),
  ballast: table((row: { readonly id: number; readonly text: string }) => row.id),
};

type PlainDb = Tables<typeof plainTables>;

const record = ({ acts }: PlainDb, act: Act): void => void acts.put({ ...act, number: acts.size });

const plainCommands = {
  /** A holder takes its shard again and again, so that some calls arrive after the end of its lease. */
  take(db: PlainDb, [id, expected]: [number, number], meta: { lease: number | null; token: number }): void {
    const { lease, token } = meta;
    if ((db.shards.get(id)?.lease ?? lease) !== lease) throw new CommandRefused('taken', { reason: 'taken' });
    db.shards.put({ id, lease });
    record(db, { kind: 'take', lease, expected, token });
  },
  fill: ({ ballast }: PlainDb, bytes: number): void =>
    void ballast.put({ id: ballast.size, text: 'x'.repeat(bytes) }),
};

function leaseEnded(db: PlainDb, lease: number, { token }: { token: number }): void {
  for (const { id } of db.shards.list({ index: 'lease', prefix: [lease] })) db.shards.delete(id);
  record(db, { kind: 'end', lease, token });
}

/** The code of a deploy that lacks the queue. */
export const depotWithoutQueue = defineStateMachine({
  replicate: 'writes',
  tables: plainTables,
  commands: plainCommands,
  leaseEnded,
});

function take(tasks: Queue<Job>, step: Step, dateMs: number): string | null {
  if (step.do === 'add') return tasks.add(step.job, step.options);
  if (step.do === 'clear') tasks.clear();
  else if (step.do === 'limit') tasks.setConcurrency(step.group, step.limit);
  else if (step.do === 'delete') tasks.delete(step.id);
  else {
    const task = tasks.get(step.id);
    if (task === undefined) return null;
    const dueAt = step.delayMs === undefined ? task.dueAt : dateMs + step.delayMs;
    tasks.put({ ...task, state: step.state ?? task.state, dueAt });
  }
  return null;
}

function currentIdOf(tasks: Queue<Job>): string | null {
  try {
    return tasks.current().id;
  } catch (error) {
    if (error instanceof CommandRefused) return null;
    throw error;
  }
}

/**
 * Returns a definition with a queue, and with shards that leases own.
 *
 * @param failureOfEnd - Returns what the next flaky call of `taskEnded` throws, if anything. Without it, the definition has no `taskEnded`.
 */
export function defineDepot(options: QueueOptions, failureOfEnd: (() => Error | null) | undefined) {
  function taskEnded(
    db: PlainDb,
    { task, outcome }: EndedTask<string, Job>,
    { token }: { token: number },
  ): void {
    const { serial } = task.payload;
    record(db, { kind: 'ended', id: task.id, serial, outcome, token });
    const failure = isFlaky(serial) ? failureOfEnd?.() : null;
    if (failure) throw failure;
  }
  return defineStateMachine({
    replicate: 'writes',
    tables: { ...plainTables, [QUEUE]: queue<Job>(options) },
    commands: {
      ...plainCommands,
      change: ({ tasks }, steps: readonly Step[], { token, stamp }): Changed => ({
        token,
        current: currentIdOf(tasks),
        ids: steps.map((step) => take(tasks, step, stamp.time)),
      }),
      audit: ({ tasks }, range: AuditedRange) => auditRange(tasks, range),
      addLater: (_db, [serial, delayMs]: [number, number], { timers }) =>
        timers.set('add', String(serial), delayMs),
    },
    timers: {
      add(db, name) {
        const serial = Number(name);
        db.tasks.add({ serial, kind: 'plain', padding: '' }, { id: timedId(serial) });
      },
    },
    leaseEnded,
    ...(failureOfEnd && { taskEnded }),
  });
}

export type Depot = ReturnType<typeof defineDepot>;
