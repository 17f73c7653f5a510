import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../../support/folders.ts';

/** Writes a driver's module that defines these SQL functions. They are copied as text, and can use a counter `calls`. */
export function driverWith(functions: Record<string, string>): string {
  const path = join(temporaryFolder(), 'driver.cjs');
  writeFileSync(
    path,
    `const loaded = require(${JSON.stringify(createRequire(import.meta.url).resolve(sqliteDriverName))});
    let calls = 0;
    exports.connect = (path) => {
      const connection = new (loaded.DatabaseSync ?? loaded)(path);
      ${Object.entries(functions)
        .map(([name, code]) => `connection.function('${name}', ${code});`)
        .join('\n')}
      return connection;
    };`,
  );
  return path;
}
