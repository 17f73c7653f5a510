import { InvalidOptions } from '../../common/errors.ts';
import { requireModule } from '../../platform/system/node-processes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Connect, DriverConnection } from '../base/driver.ts';

type Driver = new (path: string) => DriverConnection;

export const DEFAULT_DRIVER = 'node:sqlite';

/** Loads a driver by its name, because a query process cannot be given a function. */
export function loadDriver(name: string): Connect {
  try {
    const loaded = requireModule(name) as Driver & { DatabaseSync?: Driver; connect?: Connect };
    const Database = loaded.DatabaseSync ?? loaded;
    if (typeof (loaded.connect ?? Database) !== 'function') throw new Error('it exports no connect(path)');
    if (loaded.connect !== undefined) return loaded.connect;
    // better-sqlite3 loads its native code, which may not have been built, only for its first connection.
    new Database(':memory:').close();
    return (path) => new Database(path);
  } catch (error) {
    throw new InvalidOptions([`driver: cannot load ${name}: ${messageOf(error).split('\n')[0]}`]);
  }
}
