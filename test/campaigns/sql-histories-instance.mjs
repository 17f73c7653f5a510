// One instance of the campaign on histories. Its callers increment and read one counter, and record every call.
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { start } from 'kontiki/service';

const { journal, driver, ...options } = JSON.parse(process.argv[2]);
process.on('disconnect', () => process.exit());
const migrations = ['CREATE TABLE counter (id INTEGER PRIMARY KEY, n); INSERT INTO counter VALUES (1, 0)'];
const { sql } = await start({ ...options, sql: { driver, migrations } });
const SELECT = 'SELECT n FROM counter WHERE id = 1';
const counterIn = ({ rows }) => rows[0].n;
/** This clock is the same in all processes of a machine. */
const now = () => Number(process.hrtime.bigint() / 1000n);
const record = (...fields) => appendFileSync(journal, `${JSON.stringify([process.pid, ...fields])}\n`);

const operations = {
  read: () => sql.execute(SELECT).then(counterIn),
  local: () => sql.execute({ sql: SELECT, consistency: 'local' }).then(counterIn),
  async increment() {
    const tx = await sql.transaction();
    try {
      const next = counterIn(await tx.execute(SELECT)) + 1;
      // A reader that sees an uncommitted row finds a value that no increment has attempted.
      await tx.execute('UPDATE counter SET n = -1 WHERE id = 1');
      await tx.execute('UPDATE counter SET n = ? WHERE id = 1', [next]);
      record('attempt', now(), now(), next);
      await tx.commit();
      return next;
    } finally {
      tx.close();
    }
  },
};

async function call(kind) {
  const began = now();
  try {
    const value = await operations[kind]();
    record(kind, began, now(), value);
  } catch (error) {
    if (error.outcomeKnown === undefined && !/^SQLITE_(BUSY|INTERRUPT)|^TRANSACTION_CLOSED/.test(error.code))
      throw error;
  }
}

async function repeat(kind, together) {
  for (;;) {
    await Promise.all(Array.from({ length: together }, () => call(kind)));
    await sleep(5);
  }
}

await Promise.all([repeat('increment', 2), repeat('read', 6), repeat('local', 1), repeat('local', 4)]);
