// The definition of office-instance.mjs. It imports the build that its process runs.
import { pathToFileURL } from 'node:url';

const { defineStateMachine, queue, table } = await import(
  pathToFileURL(`${process.env.UPGRADE_BUILD}/dist/src/index.js`)
);

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { sent: table((row) => row.number), mail: queue({ retryMs: 100 }) },
  commands: {
    add(db, [from, to]) {
      for (let number = from; number < to; number += 1) db.mail.add(number);
    },
    finish(db, _, { token }) {
      const { id, payload: number, attempts } = db.mail.current();
      db.sent.put({ number, attempts, token, times: (db.sent.get(number)?.times ?? 0) + 1 });
      db.mail.delete(id);
    },
    token: (_db, _, { token }) => token,
  },
  queries: { count: (db) => db.sent.size, sent: (db) => db.sent.list(), left: (db) => db.mail.size },
});
