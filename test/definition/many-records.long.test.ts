import { expect, it } from 'vitest';
import { IdempotentCalls } from '../../src/definition/replica/handlers/idempotency.ts';
import { Database } from '../../src/definition/tables/database.ts';
import { digestOf, restore, snapshotOf } from '../../src/definition/tables/snapshot.ts';

const RECORDS = 1_000_000;
/** Each lifetime up to this belongs to ten records, in no order. */
const KEEP_MS_MAX = RECORDS / 10;

function newState(): { database: Database; calls: IdempotentCalls } {
  const database = new Database(new Map());
  return { database, calls: new IdempotentCalls(database) };
}

it('a million records whose times are out of order are restored in slices, and expire by time in bounded steps', async () => {
  const written = newState();
  for (let at = 0; at < RECORDS; at += 1)
    written.calls.once(
      { name: 'save', key: `k${at}`, hash: 0, keepMs: 1 + ((at * 7919) % KEEP_MS_MAX) },
      {},
      0,
      () => at,
      () => {},
    );

  const { database, calls } = newState();
  const records = database.store('#calls');
  let [sizeAtPause, stepMax] = [0, 0];
  const pause = (): undefined => {
    stepMax = Math.max(stepMax, records.size - sizeAtPause);
    sizeAtPause = records.size;
  };
  database.waits = { ...database.waits, pause };
  await restore(database, snapshotOf(written.database) as never);
  expect([records.size, stepMax]).toEqual([RECORDS, 1]);
  expect(digestOf(database)).toBe(digestOf(written.database));

  const firstTime = records.content.expiries.firstTime;
  calls.expire(firstTime - 1, 1000);
  expect(records.size).toBe(RECORDS);
  for (let step = 0; step < RECORDS / 1000; step += 1) {
    expect([records.size, records.content.expiries.firstTime]).toEqual([
      RECORDS - 1000 * step,
      firstTime + 100 * step,
    ]);
    calls.expire(2 * KEEP_MS_MAX, 1000);
  }
  expect(database.memoryBytes()).toBe(0);
});
