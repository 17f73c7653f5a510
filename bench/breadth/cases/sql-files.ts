// The export and import of an SQL database, beside the shell of SQLite.
import { rmSync } from 'node:fs';
import { connectSqlite } from '../../support/sqlite-driver.ts';
import { programBaseline } from '../baselines.ts';
import { COMMAND_LINE, endpointFlags, freeAddresses, startStandalone } from '../interfaces.ts';
import { amount, type Case, compareSlow, settings } from '../measure.ts';
import { DRIVER, fillStatement, SCHEMA, SQL_OPTIONS } from '../orders.ts';
import { kontiki } from '../programs.ts';

const BATCH = 1000;
const VACUUM = "VACUUM INTO 'copy.db'";

const removeCopy = (): void => rmSync('copy.db', { force: true });

export async function* timeCase(): Case {
  for (const size of [BATCH, settings.isShort ? 5000 : 100_000]) {
    const row = { via: COMMAND_LINE, input: amount(size, 'rows'), baseline: 'sqlite3' };
    const file = `plain-${size}.db`;
    const plain = connectSqlite(file);
    plain.exec(`${SCHEMA} BEGIN; ${`${fillStatement(BATCH)};`.repeat(size / BATCH)} COMMIT`);
    plain.close();
    const service = await startStandalone(`data-${size}`, { sql: SQL_OPTIONS });
    for (let rows = 0; rows < size; rows += BATCH) await service.sql.execute(fillStatement(BATCH));
    yield* compareSlow(
      { ...row, operation: '`sql-export`' },
      {
        isOnce: true,
        // After a write, the export needs a new snapshot.
        prepare: () => service.sql.execute('INSERT INTO blobs (version) VALUES (0)'),
        run: (call) => kontiki('sql-export', `${call}.db`, '--driver', DRIVER, ...endpointFlags(service)),
      },
      programBaseline('sqlite3', [file, VACUUM], removeCopy),
    );
    await service.close();
    const flags = [
      '--service',
      '--migrated',
      '1',
      '--driver',
      DRIVER,
      '--member',
      `n0=${await freeAddresses(1)}`,
    ];
    yield* compareSlow(
      { ...row, operation: '`sql-import`' },
      { run: (call) => kontiki('sql-import', file, '--out', `imported-${call}`, ...flags) },
      programBaseline('sqlite3', [file, 'PRAGMA integrity_check', VACUUM], removeCopy),
    );
  }
}
