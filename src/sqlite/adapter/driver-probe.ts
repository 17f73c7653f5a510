import { crc32 } from '../../platform/bytes/checksum.ts';
import { type Connect, defineFunction, prepare } from '../base/driver.ts';
import { DeferredKeys } from '../rules/deferred-keys.ts';

export interface DriverProbe {
  /** The version of SQLite, and a checksum of results that are known to differ between builds. */
  readonly environment: string;
  /** False if a function that throws does not abort its statement, so that no rule on functions can be enforced. */
  readonly canRefuse: boolean;
  /** The features that the second rules need and the driver lacks. */
  readonly lacks: readonly string[];
}

const BEHAVIOR = `SELECT sqlite_version() AS version, CAST(0.1 + 0.2 AS TEXT), x'616263' LIKE 'a%',
  sqlite_compileoption_used('ENABLE_MATH_FUNCTIONS'), sqlite_compileoption_used('ENABLE_STAT4')`;

/** Tests a driver on a database in memory. */
export function probeDriver(connect: Connect): DriverProbe {
  const db = connect(':memory:');
  const runs = (sql: string): boolean => {
    try {
      db.exec(sql);
      return true;
    } catch {
      return false;
    }
  };
  try {
    const behavior = prepare(db, BEHAVIOR);
    const { version, ...results } = behavior.get() ?? {};
    defineFunction(db, 'refuse', { deterministic: false, arity: 0 }, () => {
      throw new Error('refused');
    });
    db.exec(`PRAGMA foreign_keys = ON; PRAGMA trusted_schema = ON;
      CREATE TABLE t (id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)`);
    runs('INSERT INTO t (parent) VALUES (refuse())');
    const canRefuse = prepare(db, 'SELECT 1 FROM t').get() === undefined;
    const keys = new DeferredKeys(db);
    const features = {
      'errors in functions': canRefuse,
      'rows as arrays': (behavior.setReturnArrays ?? behavior.raw) !== undefined,
      FTS5: runs('CREATE VIRTUAL TABLE f USING fts5 (a)'),
      'R-tree': runs('CREATE VIRTUAL TABLE r USING rtree (id, a, b)'),
      'the check of deferred keys':
        !keys.areViolated() && runs('BEGIN; INSERT INTO t VALUES (5, 6)') && keys.areViolated(),
    };
    const lacks = Object.entries(features).flatMap(([name, works]) => (works ? [] : name));
    const checksum = crc32(Buffer.from([...Object.values(results), ...lacks].join())).toString(16);
    return { environment: `SQLite ${version} with behavior ${checksum}`, canRefuse, lacks };
  } finally {
    db.close();
  }
}
