import { expect, it } from 'vitest';
import { Slowdowns } from '../../../lab/worlds/world/fault-effects/slowdowns.ts';

it.each([
  { delayMs: 900, healedAtMs: 0, doneAtMs: 900 },
  { delayMs: 4_500, healedAtMs: 60_000, doneAtMs: 4_500 },
  { delayMs: 3_600_000, healedAtMs: 2_500, doneAtMs: 3_000 },
])(
  'an operation of $delayMs ms ends after $doneAtMs ms if its slowdown ends after $healedAtMs ms',
  ({ delayMs, healedAtMs, doneAtMs }) => {
    const slowdowns = new Slowdowns<number>();
    const heal = slowdowns.add(delayMs);
    let nowMs = 0;
    const pass = (delayUs: number, callback: () => void): void => {
      nowMs += delayUs / 1000;
      if (nowMs >= healedAtMs) heal();
      callback();
    };
    const ends: number[] = [];
    slowdowns.wait(delayMs * 1000, pass, () => ends.push(nowMs));
    expect(ends).toEqual([doneAtMs]);
  },
);
