import { describe, expect, it } from 'vitest';
import { StallWatch } from '../../../src/node/disk/stall-watch.ts';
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
    for (let passed = 0; passed < ms; passed += 1) {
      clock.advance(1);
      clock.endTurn();
    }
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

  it.each([100, 101, 5000])('is not reported if it completes soon after a pause of %i ms', (pauseMs) => {
    const { clock, watch, events, pass } = setUp();
    watch.writeBegun();
    clock.pause(pauseMs);
    pass(50);
    watch.writeEnded();
    expect(events).toEqual([]);
  });

  it('is reported if it hangs in a process that runs only now and then', () => {
    const { clock, watch, events } = setUp();
    watch.writeBegun();
    for (let turn = 0; turn < 4; turn += 1) {
      clock.pause(5000);
      clock.endTurn();
    }
    expect(events).toEqual(['storage for 100']);
  });

  it('is not reported on a slow disk that works through a long queue', () => {
    const { watch, events, pass } = setUp();
    for (let write = 0; write < 20; write += 1) watch.writeBegun();
    for (let write = 0; write < 20; write += 1) {
      pass(99);
      watch.writeEnded();
    }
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
    pass(999);
    expect(events).toEqual([]);
    pass(251);
    expect(events).toEqual(['state-machine for 1000']);
    applied.index = 6;
    pass(250);
    expect(events).toEqual(['state-machine for 1000', 'state-machine resumed']);
    watch.applyEnded();
    expect(events).toHaveLength(2);
  });

  it('are not reported if a command and the SQL writer go on after a pause of the machine', () => {
    const { clock, watch, events, pass } = setUp();
    watch.applyBegun();
    watch.processProgressed(true);
    clock.pause(60_000);
    pass(500);
    expect(events).toEqual([]);
  });
});
