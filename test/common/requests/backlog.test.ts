import { expect, it } from 'vitest';
import { Backlog } from '../../../src/common/requests/backlog.ts';

it.each([
  ['with less than two turns left', [500, 500], 900, 10_000, true],
  ['with two turns left', [500, 500], 1000, 10_000, false],
  ['after one slow turn', [10, 4000], 900, 10_000, false],
  ['in the first half of its timeout', [4000, 4000], 5000, 10_000, false],
  ['of a single burst', [500, 500], 900, 900, false],
])('decides whether to drop a call %s', (_, [first, second], leftMs, newestLeftMs, isDropped) => {
  const [backlog, now] = [new Backlog(), first + second];
  const [call, newest] = [leftMs, newestLeftMs].map((ms) => ({
    begunAt: now + ms - 10_000,
    timeoutMs: 10_000,
  }));
  for (const at of [0, first, now]) backlog.onTurnEnded(at, true);
  expect(backlog.drops(call, newest, now)).toBe(isDropped);
  backlog.onTurnEnded(now + 1, false);
  expect(backlog.drops(call, newest, now + 1)).toBe(false);
});
