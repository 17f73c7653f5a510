// The definition of instance.mjs. It imports the build that its process runs.
import { pathToFileURL } from 'node:url';

const { UPGRADE_BUILD } = process.env;
const { defineStateMachine, table } = await import(pathToFileURL(`${UPGRADE_BUILD}/dist/src/index.js`));

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { notes: table((note) => note.id, { text: (note) => note.text }) },
  commands: {
    note(db, text, { timers }) {
      const { id } = db.notes.put({ id: db.notes.size, text });
      timers.set('archive', String(id), 500);
    },
  },
  timers: { archive: (db, id) => db.notes.put({ ...db.notes.get(Number(id)), isArchived: true }) },
  queries: { texts: (db) => db.notes.list({ index: 'text' }).map(({ text }) => text) },
});
