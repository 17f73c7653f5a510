import { cell, defineStateMachine } from 'kontiki';
import { z } from 'zod';

const Amount = z.int();

export const machine = defineStateMachine({
  tables: { total: cell(0) },
  inputs: { add: Amount },
  commands: { add: (db, amount) => db.total.set(db.total.get() + amount) },
  queries: { total: (db) => db.total.get() },
});
