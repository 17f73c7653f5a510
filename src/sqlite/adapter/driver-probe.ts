import { withRemedy } from '../../node/base/remedy.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import {
  type Connect,
  type DriverConnection,
  defineFunction,
  extendedCodeOf,
  prepare,
} from '../base/driver.ts';
import { DeferredKeys } from '../rules/deferred-keys.ts';

const BEHAVIOR = `SELECT sqlite_version() AS version, CAST(0.1 + 0.2 AS TEXT), x'616263' LIKE 'a%',
  sqlite_compileoption_used('ENABLE_MATH_FUNCTIONS'), sqlite_compileoption_used('ENABLE_STAT4')`;

/** Entries that such a driver has applied may have other results with the next one, so they must be behind a snapshot. */
const REMEDY =
  'Use better-sqlite3, or the node:sqlite of Node.js or Bun. If this driver has written data, first take a snapshot on ' +
  'every member with the release that wrote it: see docs/reference/sqlite.md#replace-a-refused-driver';

/**
 * Tests a driver on a database in memory.
 *
 * @returns The version of SQLite, and a checksum of results that are known to differ between builds.
 * @throws Error if the driver would apply commands differently from the supported ones.
 */
export function probeDriver(connect: Connect): string {
  const db = connect(':memory:');
  try {
    const { version, ...results } = prepare(db, BEHAVIOR).get() ?? {};
    const flaws = flawsOf(db);
    const problem = `the SQLite driver (SQLite ${version}) ${flaws.join(', and ')}, so the replicas would diverge`;
    if (flaws.length > 0) throw withRemedy(new Error(problem), REMEDY);
    const checksum = crc32(Buffer.from(Object.values(results).join())).toString(16);
    return `SQLite ${version} with behavior ${checksum}`;
  } finally {
    db.close();
  }
}

function flawsOf(db: DriverConnection): string[] {
  const runs = (sql: string): boolean => errorOf(() => db.exec(sql)) === null;
  defineFunction(db, 'refuse', { deterministic: false, arity: 0 }, () => {
    throw new Error('refused');
  });
  db.exec(`PRAGMA foreign_keys = ON; PRAGMA trusted_schema = ON;
    CREATE TABLE t (id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)`);
  runs('INSERT INTO t (parent) VALUES (refuse())');
  const zeros = prepare(db, 'SELECT char(0) AS returned, hex(?) AS bound');
  const { returned, bound } = zeros.get('\0') ?? {};
  const overflow = prepare(db, 'SELECT abs(-9223372036854775808)');
  const keys = new DeferredKeys(db);
  const passes = {
    // The rules refuse `random()` and the current time by such an error.
    'ignores errors in SQL functions': prepare(db, 'SELECT 1 FROM t').get() === undefined,
    'cuts text off at a zero character': returned === '\0' && bound === '00',
    // A message alone does not distinguish a refusal that every replica gets from a failing disk.
    'omits result codes': extendedCodeOf(errorOf(() => overflow.all())) !== undefined,
    'cannot return rows as arrays': (zeros.setReturnArrays ?? zeros.raw) !== undefined,
    'lacks FTS5': runs('CREATE VIRTUAL TABLE f USING fts5 (a)'),
    'lacks R-tree': runs('CREATE VIRTUAL TABLE r USING rtree (id, a, b)'),
    'cannot check deferred keys':
      !keys.areViolated() && runs('BEGIN; INSERT INTO t VALUES (5, 6)') && keys.areViolated(),
  };
  return Object.entries(passes).flatMap(([flaw, isAbsent]) => (isAbsent ? [] : flaw));
}

function errorOf(call: () => unknown): unknown {
  try {
    call();
    return null;
  } catch (error) {
    return error;
  }
}
