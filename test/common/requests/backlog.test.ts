import { expect, it } from 'vitest';
import { Backlog } from '../../../src/common/requests/backlog.ts';

it.each([
  {
    call: 'with less than two turns left',
    turnsMs: [500, 500],
    leftMs: 900,
    newestLeftMs: 10_000,
    isDropped: true,
  },
  { call: 'with two turns left', turnsMs: [500, 500], leftMs: 1000, newestLeftMs: 10_000, isDropped: false },
  { call: 'after one slow turn', turnsMs: [10, 4000], leftMs: 900, newestLeftMs: 10_000, isDropped: false },
  {
    call: 'in the first half of its timeout',
    turnsMs: [4000, 4000],
    leftMs: 5000,
    newestLeftMs: 10_000,
    isDropped: false,
  },
  { call: 'of a single burst', turnsMs: [500, 500], leftMs: 900, newestLeftMs: 900, isDropped: false },
])(
  'decides whether to drop a call $call',
  ({ turnsMs: [first, second], leftMs, newestLeftMs, isDropped }) => {
    const [backlog, now] = [new Backlog(), first + second];
    const [call, newest] = [leftMs, newestLeftMs].map((ms) => ({
      begunAt: now + ms - 10_000,
      timeoutMs: 10_000,
    }));
    for (const at of [0, first, now]) backlog.onTurnEnded(at, true);
    expect(backlog.drops(call, newest, now)).toBe(isDropped);
    backlog.onTurnEnded(now + 1, false);
    expect(backlog.drops(call, newest, now + 1)).toBe(false);
  },
);
