import { describe, expect, it, vi } from 'vitest';
import { ApplyPace } from '../../../src/node/proposals/apply-pace.ts';
import { CommitCost } from '../../../src/node/proposals/commit-cost.ts';
import { ManualClock } from '../manual-clock.ts';

/** Begins a backlog of so many entries. The pace is sampled every 100 ms. */
function setUp(commitIndex: number, persistent: object | null = null) {
  const clock = new ManualClock();
  const state = { commitIndex, options: { electionTimeoutMaxMs: 1000, applyEntriesMax: 100 } };
  const applier = { appliedIndex: 0, persistent };
  const pace = new ApplyPace(state, clock, applier, vi.fn());
  /** Applies one batch, and returns the estimate after it. */
  const apply = (entries: number, ms = 100): number => {
    pace.onBatchBegun();
    pace.onBatchPending();
    clock.advance(ms - 1);
    applier.appliedIndex += entries;
    clock.advance(1);
    pace.onBatchEnded(clock.now());
    return pace.msPerEntry;
  };
  return { clock, state, pace, apply };
}

describe('the time for an entry', () => {
  it('is at first that of the faster of two samples', () => {
    const { apply } = setUp(40);
    expect([apply(10), apply(5), apply(1, 300), apply(20)]).toEqual([0, 10, 20, 5]);
  });

  it('is an average once the replica is behind, which one long command can at most double', () => {
    const { apply } = setUp(1000);
    expect([apply(10), apply(10), apply(11)]).toEqual([0, 10, (9 * 10 + 100) / 20]);
    expect(apply(2)).toBeCloseTo((18 * 9.5 + 100) / 20);
    expect(apply(1, 5000)).toBeCloseTo(2 * 13.55);
  });

  it('halves when the backlog ends, and is measured afresh in the next', () => {
    const { pace, apply } = setUp(1000);
    apply(10);
    apply(10);
    pace.reset();
    expect([apply(2), apply(1)]).toEqual([5, 50]);
  });

  it.each([
    [50, 5],
    [49, 0],
  ])('comes only from samples of at least half the interval (%i ms)', (ms, msPerEntry) => {
    const { clock, pace, apply } = setUp(1000);
    pace.onBatchPending();
    clock.advance(100 - ms);
    apply(10, ms);
    expect(apply(10)).toBe(msPerEntry);
  });
});

describe('a replica is behind', () => {
  it('from more than an election timeout of work until a quarter of one', () => {
    const { state, pace, apply } = setUp(1000);
    apply(10);
    const verdicts = [100, 101, 26, 25].map((left) => {
      state.commitIndex = pace.appliedIndex + 10 + left;
      apply(10);
      return pace.isBehind;
    });
    expect(verdicts).toEqual([false, true, true, false]);
  });

  it('by the time that its queue needs, unless that is only the current command and the next', () => {
    const { pace, apply } = setUp(5);
    apply(1, 1000);
    apply(1, 1000);
    expect([pace.isBehindBy(2.9), pace.isBehindBy(3)]).toEqual([true, false]);
    apply(1, 1000);
    expect([pace.isBehind, pace.isBehindBy(1)]).toEqual([true, false]);
  });
});

describe("a persistent state machine's next batch", () => {
  it('must be waiting while the current one is applied', () => {
    const { pace, apply } = setUp(1000, {});
    apply(10, 30);
    apply(20, 40);
    expect(pace.entriesMin).toBe(1 + 20);
  });

  it('is no larger than a batch can be, even if the whole cost is fixed', () => {
    const { pace, apply } = setUp(1000, {});
    apply(50, 300);
    apply(100, 300);
    expect(pace.entriesMin).toBe(1 + 100);
  });

  it.each([
    ['is 2 if a commit costs nothing', [10, 20], (entries) => entries, 2],
    ['costs as much as its commit', [10, 20], (entries) => 30 + entries, 30],
    ['is at most four times the larger of the last two', [20, 10], () => 50, 80],
    ['ignores an empty batch and a repeated size', [10, 20, 0, 20], (entries) => entries && 30 + entries, 30],
    ['follows a change of size by a tenth', [90, 100], () => 89, 400],
    ['ignores a smaller change of size', [91, 100], () => 90, 2],
    ['ignores batches that take no time', [10, 20], () => 0, 2],
    ['grows after two of the smallest size', [2, 2], () => 50, 3],
  ])('%s', (_, sizes, msOf, entriesMin) => {
    const cost = new CommitCost();
    for (const entries of sizes) cost.onBatch(entries, msOf(entries));
    expect(cost.entriesMin).toBeCloseTo(entriesMin);
  });
});
