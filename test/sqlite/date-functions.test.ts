import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { prepare } from '../../src/sqlite/base/driver.ts';
import { dateFunction } from '../../src/sqlite/rules/date-functions.ts';

const END_OF_9999 = 253_402_300_799n;
const LEAP_DAY_OF_2000 = 951_782_400n;
const MARCH_OF_2100 = 4_107_542_400n;

const near = (time: bigint): fc.Arbitrary<bigint> => fc.bigInt(time - 2n, time + 2n);
const times = fc.oneof(
  fc.bigInt(-END_OF_9999, 2n * END_OF_9999),
  ...[0n, LEAP_DAY_OF_2000, MARCH_OF_2100, END_OF_9999].map(near),
  fc.constantFrom(1.5, '86400', null),
);
const modifiers = fc.constantFrom(['unixepoch'], ['UnixEpoch'], ['unixepoch', '+1 day'], ['auto'], []);

it.each(['date', 'time', 'datetime', 'julianday'])(
  "a command's %s() of a Unix time equals SQLite's",
  async (name) => {
    const db = connectSqlite(':memory:');
    onTestFinished(() => void db.close());
    const replaced = dateFunction(db, name, () => null);
    const property = fc.property(times, modifiers, (time, rest) => {
      const builtIn = prepare(db, `SELECT ${name}(?${', ?'.repeat(rest.length)}) AS value`);
      expect(replaced(time, ...rest)).toBe(builtIn.get(time, ...rest)?.value);
    });
    await fc.assert(property, { numRuns: 1000 });
  },
);
