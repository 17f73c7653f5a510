import { cell, defineStateMachine } from 'kontiki';
import { z } from 'zod';

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { total: cell(0) },
  inputs: { add: z.int() },
  commands: { add: (db, amount) => db.total.set(db.total.get() + amount) },
  queries: { total: (db) => db.total.get() },
});
