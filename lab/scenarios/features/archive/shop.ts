import { CommandRefused } from '../../../../src/common/errors.ts';
import type { Tables } from '../../../../src/definition/declaration/db.ts';
import { cell, table, unique } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';

export const GROUP = 'shop';
/** Ids and codes are below these numbers, so that commands and undos often meet. */
export const IDS = 8;
export const CODES = 12;

export interface Item {
  readonly id: number;
  readonly code: number;
  readonly serial: number;
}

export type TableName = 'items' | 'notes';
export type Step =
  | { readonly do: 'put' | 'delete'; readonly table: TableName; readonly id: number; readonly code: number }
  | { readonly do: 'clear'; readonly table: TableName }
  | { readonly do: 'swap'; readonly ids: readonly [number, number] }
  | { readonly do: 'refuse' };

/** No two calls have the same serial, and each writes its own into the cell `lastCall`. */
export interface Call {
  readonly serial: number;
  readonly steps: readonly Step[];
}

const tables = {
  items: table((item: Item) => item.id, { code: unique((item: Item) => item.code) }),
  lastCall: cell(0),
  notes: table((note: Item) => note.id),
};
type Db = Tables<typeof tables>;

function take(db: Db, step: Step, serial: number): void {
  if (step.do === 'refuse') throw new CommandRefused('refused');
  if (step.do === 'clear') db[step.table].clear();
  else if (step.do === 'swap') {
    const [a, b] = step.ids.map((id) => db.items.get(id));
    if (a === undefined || b === undefined) return;
    db.items.delete(a.id);
    db.items.put({ ...b, code: a.code, serial });
    db.items.put({ ...a, code: b.code, serial });
  } else if (step.do === 'delete') db[step.table].delete(step.id);
  else db[step.table].put({ id: step.id, code: step.code, serial });
}

const options = {
  replicate: 'writes',
  tables,
  commands: {
    change(db: Db, { serial, steps }: Call): void {
      db.lastCall.set(serial);
      for (const step of steps) take(db, step, serial);
    },
  },
} as const;

export const shop = defineStateMachine(options);

export const upgradedShop = defineStateMachine({
  ...options,
  versions: {
    2: {
      migrate(db) {
        for (let id = 0; id < IDS; id += 2) db.notes.put({ id, code: id, serial: 0 });
      },
    },
  },
});
