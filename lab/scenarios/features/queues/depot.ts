import { CommandRefused } from '../../../../src/common/errors.ts';
import type { Tables } from '../../../../src/definition/declaration/db.ts';
import { type AddOptions, type QueueOptions, queue } from '../../../../src/definition/declaration/queue.ts';
import { table } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';

export const QUEUE = 'tasks';

/** The payload of a task. */
export interface Job {
  /** Unlike the id of a task, this number is never used again. */
  readonly serial: number;
  /** Every attempt at a job that `fails` throws, and every attempt at one that `kills` ends its process. */
  readonly kind: 'plain' | 'fails' | 'kills';
  /** The simulation's time before which a delayed job must not be claimed. */
  readonly notBeforeMs: number;
  readonly padding: string;
}

/** The record of one run of a handler, from which the checkers learn what an entry has done. */
export type Act = { readonly token: number } & (
  | { readonly kind: 'add'; readonly id: string; readonly serial: number }
  | { readonly kind: 'cancel'; readonly id: string }
  | { readonly kind: 'note' | 'finish'; readonly id: string; readonly claim: number }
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

/** Returns a definition with a queue, and with shards that leases own. */
export function defineDepot(options: QueueOptions) {
  const tables = { ...plainTables, [QUEUE]: queue<Job>(options) };
  const add = (db: Tables<typeof tables>, job: Job, given: AddOptions, token: number): void =>
    record(db, { kind: 'add', id: db.tasks.add(job, given), serial: job.serial, token });
  return defineStateMachine({
    replicate: 'writes',
    tables,
    commands: {
      ...plainCommands,
      add: (db, [job, given]: [Job, AddOptions], { token }) => add(db, job, given, token),
      addLater: (_db, [serial, delayMs]: [number, number], { timers }) =>
        timers.set('add', String(serial), delayMs),
      cancel(db, id: string, { token }) {
        db.tasks.delete(id);
        record(db, { kind: 'cancel', id, token });
      },
      note: (db, claim: number, { token }) =>
        record(db, { kind: 'note', id: db.tasks.current().id, claim, token }),
      finish(db, claim: number, { token }) {
        const { id } = db.tasks.current();
        db.tasks.delete(id);
        record(db, { kind: 'finish', id, claim, token });
      },
    },
    timers: {
      add: (db, serial, { token }) =>
        add(db, { serial: Number(serial), kind: 'plain', notBeforeMs: 0, padding: '' }, {}, token),
    },
    leaseEnded,
  });
}

export type Depot = ReturnType<typeof defineDepot>;
