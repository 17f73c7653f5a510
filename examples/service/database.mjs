import { isBuiltin } from 'node:module';

/** The options of the SQL database, which the server and the test share. */
export const sql = {
  migrations: new URL('migrations', import.meta.url),
  // Node.js 20 has no SQLite of its own, and needs this package instead.
  driver: isBuiltin('node:sqlite') ? 'node:sqlite' : '@photostructure/sqlite',
};
