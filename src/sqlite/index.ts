/**
 * A state machine that keeps its state in an SQLite database. It works with `node:sqlite` and `better-sqlite3`,
 * and imports neither.
 *
 * @module kontiki/sqlite
 */
export type {
  RunResult,
  SqlColumn,
  SqlConnection,
  SqlParameters,
  SqlRow,
  SqlStatement,
  SqlValue,
} from './connection.ts';
export type { Connect, DriverConnection } from './driver.ts';
export { readMigrations } from './migration-folder.ts';
export type { SqliteOptions, SqlMigration } from './options.ts';
export { type SqliteStateMachine, sqliteStateMachine } from './state-machine.ts';
