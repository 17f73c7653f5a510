import { expect, it } from 'vitest';
import { defaultRaftOptions } from '../../src/index.ts';
import { Standstill } from '../../src/node/apply/standstill.ts';

it("a definition's migration is not stuck while it waits for its slot, but only once it has that and takes no step", () => {
  const slot = { isWaiting: true };
  const parts = {
    settings: { applyStallMs: 10_000 },
    versions: { reportsMigrationSteps: true, slot },
    applier: { appliedIndex: 4, steps: 0, isIdle: true, isMigrating: true },
    reads: { grants: 0 },
    replica: { running: null },
  };
  const standstill = new Standstill(parts, () => {});
  const follower = {
    now: 0,
    role: 'follower',
    leader: { id: 'other' },
    options: defaultRaftOptions,
    hardState: { term: 1 },
    commitIndex: 5,
    applyingIndex: 5,
    appliedIndex: 4,
    durable: { index: 5 },
    freshness: { proven: null },
    receiving: null,
    reads: [],
    writes: [],
  };
  const isStuckAfter = (ms: number): boolean => {
    for (const end = follower.now + ms; follower.now < end; follower.now += 100)
      standstill.afterDrain(follower);
    return standstill.isStuck;
  };
  expect(isStuckAfter(60_000)).toBe(false);
  slot.isWaiting = false;
  expect([isStuckAfter(9000), isStuckAfter(2000)]).toEqual([false, true]);
});
