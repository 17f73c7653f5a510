import type { Connect } from 'kontiki/sqlite';
import { connectSqlite, type RawConnection } from '../../bench/support/sqlite-driver.ts';

type Prepare = RawConnection['prepare'];

/** Returns a `connect` whose connections call `intercept` to prepare a statement, with the driver's own method. */
export function interceptedConnect(intercept: (sql: string, prepare: Prepare) => unknown): Connect {
  return (path) => {
    const connection = connectSqlite(path);
    const prepare = connection.prepare.bind(connection);
    // The methods of some drivers are read-only, so an assignment would throw.
    return Object.defineProperty(connection, 'prepare', { value: (sql: string) => intercept(sql, prepare) });
  };
}
