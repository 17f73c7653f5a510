import type { Tables } from '../../../../src/definition/declaration/db.ts';
import { table } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';

interface Note {
  id: number;
  text: string;
  /** The version that has last written the row. */
  version: number;
}

export const ROW_BYTES = 100_000;
export const LAST_VERSION = 3;
const TEXT = 'x'.repeat(ROW_BYTES);
const tables = { notes: table((note: Note) => note.id) };

export type TenantDb = Tables<typeof tables>;

/**
 * Returns the definition of one tenant. Each of its migrations rewrites every row, and so needs a second copy of the state.
 *
 * @param work - Takes the time of a migration.
 */
export function defineTenant(replicate: 'commands' | 'writes', work: () => Promise<unknown>) {
  const step = (version: number) => ({
    async migrate(db: { notes: TenantDb['notes'] & AsyncIterable<Note> }) {
      for await (const note of db.notes) db.notes.put({ ...note, version });
      await work();
    },
  });
  return defineStateMachine({
    replicate,
    tables,
    commands: {
      put: (db, id: number, { version }) => void db.notes.put({ id, text: TEXT, version }),
      clear: (db) => void db.notes.clear(),
    },
    queries: { versions: (db) => Array.from(db.notes.scan(), ({ version }) => version) },
    versions: { 2: step(2), [LAST_VERSION]: step(LAST_VERSION) },
  });
}
