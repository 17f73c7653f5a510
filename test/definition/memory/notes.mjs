// The definition of full-heap.mjs. With `?migration` in its URL, it has a version that rewrites every row.
import { randomUUID } from 'node:crypto';
import { defineStateMachine, table } from 'kontiki';

function times(count, step) {
  for (let left = count; left > 0; left -= 1) step();
}

async function migrate(db) {
  for await (const note of db.notes) db.notes.put({ ...note, rank: 0 });
}

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { notes: table((note) => note.id, { owner: (note) => note.owner }) },
  commands: {
    rows: (db) => times(200, () => db.notes.put({ id: randomUUID(), owner: 'Ada', text: 'x'.repeat(200) })),
    delays: (_db, _, { timers }) => times(500, () => timers.set('remind', randomUUID(), 5e9)),
    dates: (_db, _, { timers }) =>
      times(500, () => timers.set('remind', randomUUID(), new Date(Date.now() + 5e9))),
    records: () => 'x'.repeat(200),
    enlarge: (_db, _, { timers }) => timers.set('enlarge', '', 0),
    clear: (db) => db.notes.clear(),
  },
  timers: {
    remind() {},
    enlarge(db, cursor, { timers }) {
      const page = db.notes.page({ limit: 100, cursor: cursor || null });
      for (const note of page.rows) db.notes.put({ ...note, text: note.text.repeat(30) });
      if (page.cursor !== null) timers.set('enlarge', page.cursor, 0);
    },
  },
  queries: { size: (db) => db.notes.size },
  versions: import.meta.url.endsWith('?migration') ? { 2: { migrate } } : {},
});
