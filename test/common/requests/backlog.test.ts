import { expect, it } from 'vitest';
import { Backlog, LateCalls } from '../../../src/common/requests/backlog.ts';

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

it('leaves a margin only to calls whose timeout has just proved too short', () => {
  const lateCalls = new LateCalls(300);
  const drops = (now: number, timeoutMs: number, leftMs: number) =>
    lateCalls.drops({ begunAt: now + leftMs - timeoutMs, timeoutMs }, { begunAt: now, timeoutMs }, now, 500);
  expect(drops(0, 2000, 600)).toBe(false);
  expect(drops(0, 2000, 400)).toBe(true);
  expect(drops(9000, 2000, 600)).toBe(true);
  expect(drops(9000, 10_000, 600)).toBe(false);
  expect(drops(10_000, 2000, 600)).toBe(false);
});
