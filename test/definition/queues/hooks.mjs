// The definition of hooks-instance.mjs. A delivery is recorded through its task, so the record has the order of the log.
import { defineStateMachine, queue, table } from 'kontiki';

export const machine = defineStateMachine({
  tables: { hooks: queue({ ordered: true, retryMs: 100 }), tenants: table((tenant) => tenant.id) },
  commands: {
    add(db, [from, to, groups]) {
      for (let number = from; number < to; number += 1) db.hooks.add(number, { group: `${number % groups}` });
    },
  },
  taskEnded(db, { task: { group, payload }, outcome }) {
    const { ended = [] } = db.tenants.get(group) ?? {};
    db.tenants.put({ id: group, ended: [...ended, outcome === 'succeeded' ? payload : outcome] });
  },
  queries: { left: (db) => db.hooks.size, tenants: (db) => db.tenants.list() },
});
