import { InvalidOptions } from '../../../src/common/errors.ts';
import { DEFAULT_DRIVER, loadDriver } from '../../../src/sqlite/database/driver-module.ts';

const DRIVERS = [DEFAULT_DRIVER, 'better-sqlite3', '@photostructure/sqlite'];

/** Returns the SQLite driver that `KONTIKI_SQLITE` names, or else the first known one. Returns null if it cannot be loaded. */
export function findSqlDriver(): string | null {
  const named = process.env.KONTIKI_SQLITE;
  return (named ? [named] : DRIVERS).find(canLoad) ?? null;
}

function canLoad(name: string): boolean {
  try {
    loadDriver(name);
    return true;
  } catch (error) {
    if (error instanceof InvalidOptions) return false;
    throw error;
  }
}
