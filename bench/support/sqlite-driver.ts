import { createRequire } from 'node:module';
import type { DriverConnection } from 'kontiki/sqlite';

/** A connection of the driver itself, without the adapter's rules. */
export interface RawConnection extends DriverConnection {
  prepare(sql: string): {
    run(...values: unknown[]): unknown;
    get(...values: unknown[]): Record<string, unknown> | undefined;
    all(...values: unknown[]): Record<string, unknown>[];
  };
  function(name: string, options: object, implementation: () => unknown): unknown;
}

type Driver = new (path: string) => RawConnection;

/**
 * The SQLite driver of the tests and benchmarks. Set `KONTIKI_SQLITE` to the name or absolute path of another
 * driver, such as `better-sqlite3`.
 */
export const sqliteDriverName: string = process.env.KONTIKI_SQLITE ?? 'node:sqlite';

export function connectSqlite(path: string): RawConnection {
  const loaded = createRequire(import.meta.url)(sqliteDriverName) as Driver & { DatabaseSync?: Driver };
  return new (loaded.DatabaseSync ?? loaded)(path);
}
