// A definition as a user of 0.7.0 wrote it. It imports the release that its process runs.
import { pathToFileURL } from 'node:url';

const { UPGRADE_BUILD } = process.env;
const { defineStateMachine, table } = await import(
  UPGRADE_BUILD ? pathToFileURL(`${UPGRADE_BUILD}/dist/src/index.js`) : '../../dist/src/index.js'
);

export const machine = defineStateMachine({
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
