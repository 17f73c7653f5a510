import { describe, expect, it } from 'vitest';
import { EveryCallServed } from '../../../../lab/worlds/checkers/liveness/every-call.ts';

const judge = () => new EveryCallServed({ settlesWithinMs: 6000, electionTimeoutMs: 300 }, 0);

describe('the check that a healthy majority serves every call', () => {
  it('passes after two rounds and eight election timeouts without trouble', () => {
    const quick = judge();
    expect([600, 1200, 2399, 2400].map((atMs) => quick.onRoundEnded(atMs, true))).toEqual([
      false,
      false,
      false,
      true,
    ]);
    const slow = judge();
    expect([5000, 10_000].map((atMs) => slow.onRoundEnded(atMs, true))).toEqual([false, true]);
  });

  it('does not count a round with trouble', () => {
    const one = judge();
    one.onTrouble('failed a read', 0, 100);
    expect([3000, 6000, 9000].map((atMs) => one.onRoundEnded(atMs, true))).toEqual([false, false, true]);
  });

  it('allows trouble only for the settling time after the first', () => {
    const one = judge();
    expect(one.onTrouble('failed a read', 2000, 2100)).toBeNull();
    expect(one.onTrouble('failed a write', 8000, 9500)).toBeNull();
    expect(one.onTrouble('elected n2', 8001, 9500)).toMatch(/^elected n2, although it had 6000 ms to settle/);
  });

  it.each([
    ['its fittest leader for three election timeouts', 900, true, /under one leader since 0 ms/],
    ['its fittest leader for less', 899, true, null],
    ['a leader that may still hand over', 2000, false, null],
  ])('after a round under %s, judges the next trouble', (_, atMs, isFittest, verdict) => {
    const one = judge();
    one.onRoundEnded(atMs, isFittest);
    expect(one.onTrouble('elected n2', atMs + 1, atMs + 1)).toEqual(
      verdict && expect.stringMatching(verdict),
    );
  });
});
