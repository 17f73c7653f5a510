import { describe, expect, it } from 'vitest';
import { LeaderTime } from '../../../src/node/sessions/leader-time.ts';

const table = (timeMs: number) => ({ timeMs, timeStepMaxMs: 100 });
const leads = (term: number, termApplied = true) => ({ term, termApplied });

describe("the leader's estimate of the session clock kept in the log", () => {
  it("is that clock's value at the start of the leader's term plus the time since its election", () => {
    const time = new LeaderTime();
    expect(time.estimate(5_000, leads(1, false), table(700))).toBe(700);
    expect(time.estimate(5_020, leads(1, false), table(700))).toBe(700);
    // The leader's own term is now applied, and the time spent waiting for that counts too.
    expect(time.estimate(5_040, leads(1), table(720))).toBe(760);
    expect(time.estimate(5_050, leads(1), table(760))).toBe(770);
  });

  it('does not count a long wait for the first entry of the term, because commands carried the old time meanwhile', () => {
    const time = new LeaderTime();
    for (let now = 0; now <= 2_000; now += 50) time.estimate(now, leads(1, false), table(700));
    expect(time.estimate(2_050, leads(1), table(700))).toBe(750);
  });

  it('does not count time in which another replica, or none, is the leader', () => {
    const time = new LeaderTime();
    time.estimate(0, leads(1), table(0));
    expect(time.estimate(50, leads(1), table(0))).toBe(50);
    expect(time.estimate(1_000_000, leads(3), table(60))).toBe(60);
    expect(time.estimate(1_000_030, leads(3), table(60))).toBe(90);
  });

  it('advances by at most the per-entry limit (timeStepMaxMs) when the local clock jumps, and never makes up the rest of the jump', () => {
    const time = new LeaderTime();
    time.estimate(0, leads(1), table(0));
    expect(time.estimate(1e12, leads(1), table(0))).toBe(100);
    expect(time.estimate(1e12 + 10, leads(1), table(100))).toBe(110);
    // When the clock jumps backwards, replicated time does not change, and continues from there.
    expect(time.estimate(0, leads(1), table(110))).toBe(110);
    expect(time.estimate(10, leads(1), table(110))).toBe(120);
  });

  it('is an integer number of milliseconds, without losing accumulated fractions', () => {
    const time = new LeaderTime();
    time.estimate(0, leads(1), table(0));
    for (let i = 1; i <= 9; i += 1) time.estimate(i * 0.7, leads(1), table(0));
    expect(time.estimate(7, leads(1), table(0))).toBe(7);
  });
});
