import { expect, it } from 'vitest';
import { WriteLock } from '../../../../src/sqlite/database/commands/write-lock.ts';
import { LEASE_MS } from '../../../../src/sqlite/database/protocol/protocol.ts';

it('a ticket keeps its lease for exactly LEASE_MS, whichever way the clock moves', () => {
  const lock = new WriteLock();
  expect(lock.hasLeaseAt(10_000)).toBe(false);
  lock.join(1, true, { time: 10_000 });
  const offsets = [-LEASE_MS - 1, -LEASE_MS, LEASE_MS, LEASE_MS + 1];
  expect(offsets.map((ms) => lock.hasLeaseAt(10_000 + ms))).toEqual([false, true, true, false]);
});
