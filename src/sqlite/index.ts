/**
 * A state machine that keeps its state in an SQLite database. It works with `node:sqlite` and `better-sqlite3`,
 * and imports neither.
 *
 * @module kontiki/sqlite
 */

export { type SqliteStateMachine, sqliteStateMachine } from './adapter/state-machine.ts';
export type {
  RunResult,
  SqlColumn,
  SqlConnection,
  SqlParameters,
  SqlRow,
  SqlStatement,
  SqlValue,
} from './base/connection.ts';
export type { Connect, DriverConnection } from './base/driver.ts';
export type { SqliteOptions, SqlMigration } from './base/options.ts';
export { SqlClient, type SqlClientOptions, type TransactionMode } from './database/client/client.ts';
export type { SqlCluster } from './database/client/cluster-link.ts';
export type { SqlTransaction } from './database/client/transaction.ts';
export { type ExportOptions, exportDatabase, type ImportOptions, importDatabase } from './database/files.ts';
export { type SqlDatabase, type SqlDatabaseOptions, sqlDatabase } from './database/machine.ts';
export type { SqlCommand, SqlQuery } from './database/protocol/protocol.ts';
export {
  type InArgs,
  type InStatement,
  type IntMode,
  type InValue,
  type ResultSet,
  type Row,
  SqlError,
  type Value,
} from './database/protocol/statements.ts';
export { readMigrations } from './migrations/steps/folder.ts';
