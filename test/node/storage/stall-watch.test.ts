import { describe, expect, it } from 'vitest';
import { StallWatch } from '../../../src/node/storage/stall-watch.ts';
import { ManualClock } from '../manual-clock.ts';

function setUp() {
  const clock = new ManualClock();
  const events: string[] = [];
  const applied = { index: 0 };
  const watch = new StallWatch(clock, { storageStallMs: 100, applyStallMs: 1000 }, () => applied.index, {
    stalled: (component, forMs) => events.push(`${component} for ${forMs}`),
    resumed: (component) => events.push(`${component} resumed`),
  });
  const pass = (ms: number): void => {
    clock.advance(ms);
    clock.endTurn();
  };
  return { clock, events, applied, watch, pass };
}

describe('a disk write watched by the stall detector (StallWatch)', () => {
  it('is reported as stalled at the time limit, and as resumed when it ends', () => {
    const { watch, events, pass } = setUp();
    watch.writeBegun();
    pass(99);
    expect(events).toEqual([]);
    pass(1);
    expect(events).toEqual(['storage for 100']);
    pass(500);
    expect(events).toHaveLength(1);
    watch.writeEnded();
    expect(events).toEqual(['storage for 100', 'storage resumed']);
  });

  it('that is queued behind another is timed from the last completed write', () => {
    const { watch, events, pass } = setUp();
    watch.writeBegun();
    pass(60);
    watch.writeBegun();
    pass(30);
    watch.writeEnded();
    pass(90);
    expect(events).toEqual([]);
    pass(10);
    // The second write was submitted 130 ms ago, 30 ms before the first one completed.
    expect(events).toEqual(['storage for 100']);
  });

  it('is not reported if it completes in the same event-loop turn in which the timer fires', () => {
    const { clock, watch, events } = setUp();
    watch.writeBegun();
    // The process was paused, so the timer and the completion are both due.
    clock.advance(5000);
    watch.writeEnded();
    clock.endTurn();
    expect(events).toEqual([]);
  });

  it('is no longer watched after stop()', () => {
    const { clock, watch, events, pass } = setUp();
    watch.writeBegun();
    pass(100);
    watch.stop();
    pass(1000);
    expect(events).toEqual(['storage for 100']);
    expect(clock.timersSet).toBe(0);
  });

  it('is not reported if stop() is called between the timer and the end of its turn', () => {
    const { clock, watch, events } = setUp();
    watch.writeBegun();
    clock.advance(100);
    watch.stop();
    clock.endTurn();
    expect([events, clock.timersSet]).toEqual([[], 0]);
  });

  it('shares one timer with all other writes', () => {
    const { clock, watch, pass } = setUp();
    for (let i = 0; i < 50; i += 1) {
      watch.writeBegun();
      watch.writeEnded();
    }
    expect(clock.timersSet).toBe(1);
    pass(100);
    expect(clock.timersSet).toBe(0);
  });
});

describe('state machine commands watched by the stall detector (StallWatch)', () => {
  it('are reported as stalled only if none finishes within the time limit', () => {
    const { watch, events, applied, pass } = setUp();
    watch.applyBegun();
    for (let i = 1; i <= 5; i += 1) {
      pass(900);
      applied.index = i;
    }
    pass(1000);
    expect(events).toEqual([]);
    pass(1000);
    expect(events).toEqual(['state-machine for 1000']);
    applied.index = 6;
    pass(1000);
    expect(events).toEqual(['state-machine for 1000', 'state-machine resumed']);
    watch.applyEnded();
    expect(events).toHaveLength(2);
  });
});
