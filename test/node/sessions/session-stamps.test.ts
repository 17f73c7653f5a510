import { describe, expect, it } from 'vitest';
import { type LeaderState, SessionStamps } from '../../../src/node/sessions/session-stamps.ts';
import { ManualClock } from '../manual-clock.ts';

const follower: LeaderState = {
  role: 'follower',
  hardState: { term: 1, votedFor: null },
  appliedIndex: 2,
  termStartIndex: 0,
};
const leader: LeaderState = { ...follower, role: 'leader', termStartIndex: 2 };

function setUp(size = 1) {
  const clock = new ManualClock();
  const table = { size, timeMs: 500, timeStepMaxMs: 100 };
  const proposed: number[] = [];
  const stamps = new SessionStamps(
    clock,
    () => table,
    (stampMs) => proposed.push(stampMs),
  );
  return { clock, table, proposed, stamps };
}

describe('an idle leader, which must keep time advancing in the log so that client sessions expire,', () => {
  it('with sessions proposes a timestamp-only entry every timeStepMaxMs / 2', () => {
    const { clock, proposed, stamps } = setUp();
    stamps.afterDrain(leader);
    clock.advance(49);
    expect(proposed).toEqual([]);
    clock.advance(1);
    expect(proposed).toEqual([550]);
    clock.advance(150);
    expect(proposed).toEqual([550, 600, 650, 700]);
  });

  it('without sessions proposes nothing and sets no timer until the first session is opened', () => {
    const { clock, table, proposed, stamps } = setUp(0);
    stamps.afterDrain(leader);
    clock.advance(10_000);
    expect([proposed, clock.timersSet]).toEqual([[], 0]);
    table.size = 1;
    stamps.afterDrain(leader);
    clock.advance(50);
    expect(proposed).toHaveLength(1);
    table.size = 0;
    stamps.afterDrain(leader);
    clock.advance(10_000);
    expect([proposed.length, clock.timersSet]).toEqual([1, 0]);
  });

  it('stops proposing timestamps when it steps down or its core stops', () => {
    for (const lost of [follower, null]) {
      const { clock, proposed, stamps } = setUp();
      stamps.afterDrain(leader);
      stamps.afterDrain(lost);
      clock.advance(10_000);
      expect([proposed, clock.timersSet]).toEqual([[], 0]);
    }
  });
});

describe('the timestamps in the log by which client sessions expire', () => {
  it('need no entries of their own on a busy leader, because every session entry carries the time', () => {
    const { clock, proposed, stamps } = setUp();
    stamps.afterDrain(leader);
    const stamped: number[] = [];
    for (let i = 0; i < 20; i += 1) {
      clock.advance(30);
      stamped.push(stamps.stamp());
    }
    expect(proposed).toEqual([]);
    expect(stamped).toEqual(Array.from({ length: 20 }, (_, i) => 530 + 30 * i));
    clock.advance(50);
    expect(proposed).toHaveLength(1);
  });
});

it('are 0 in session entries that a follower creates, which does not advance the session clock', () => {
  const { stamps } = setUp();
  expect(stamps.stamp()).toBe(0);
  stamps.afterDrain(follower);
  expect(stamps.stamp()).toBe(0);
});
