import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { prepare } from '../../src/sqlite/base/driver.ts';
import { ChangedDates, dateRulesOf } from '../../src/sqlite/rules/changed-dates.ts';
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
    const replaced = dateFunction(db, name, () => null, new ChangedDates());
    const property = fc.property(times, modifiers, (time, rest) => {
      const builtIn = prepare(db, `SELECT ${name}(?${', ?'.repeat(rest.length)}) AS value`);
      expect(replaced(time, ...rest)).toBe(builtIn.get(time, ...rest)?.value);
    });
    await fc.assert(property, { numRuns: 1000 });
  },
);

it.each([
  ['3.54.0', 'date', ['2024-02-10', 'End of Month']],
  ['3.54.0', 'date', ['2024-02-10', Buffer.from('end of day\0!')]],
  ['3.54.0', 'strftime', ['%d', 'now', 'weekday -0']],
  ['3.54.0 3.54.1', 'datetime', ['2024-02-10T24:00']],
  ['3.54.0 3.54.1', 'timediff', ['12:00', '24:30']],
  ['3.54.0 3.55.0', 'time', ['12:00', '+24:00']],
  ['3.55.0', 'time', ['12:00', '+01:00Z']],
  ['3.55.0', 'date', ['2024-01-31', '+1 month', 'start of month', 'floor']],
  ['3.55.0', 'date', ['2023-02-29', 'start of day']],
  ['', 'date', ['2024-02-29', 'start of day']],
  ['', 'date', ['2024-01-31', '+1 month', 'floor']],
  ['', 'date', ['2024-02-24', 'start of month', '+1 month', '-1 day', 'weekday 1']],
  ['', 'datetime', ['2024-02-24 23:24:24+02:00', '+24 hours', '-01:24:00']],
  ['', 'strftime', ['24:00', '2024-02-10']],
])('the changes of SQLite [%s] refuse %s of %j', (expected, name, values) => {
  const db = connectSqlite(':memory:');
  onTestFinished(() => void db.close());
  const changed = new ChangedDates();
  const call = dateFunction(db, name, () => '2024-02-10', changed);
  const isRefused = (leader: string, other: string) => {
    const lacking = dateRulesOf(leader).filter((rule) => !dateRulesOf(other).includes(rule));
    try {
      changed.refuseIn(new Map(lacking.map((rule) => [rule, 'n2'])), () => call(...values));
      return false;
    } catch (error) {
      expect(error.message).toBe(changed.refusal);
      return true;
    }
  };
  const versions = ['3.53.0', '3.53.4', '3.54.0', '3.54.1', '3.55.0'];
  const updates = versions.slice(1).map((to, at) => [versions[at], to]);
  for (const refused of [
    updates.filter(([from, to]) => isRefused(from, to)),
    updates.filter(([from, to]) => isRefused(to, from)),
  ])
    expect(refused.map(([, to]) => to).join(' ')).toBe(expected);
});
