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

function setUp(size = 1, defers = false) {
  const clock = new ManualClock();
  const table = { size, timeMs: 500, timeStepMaxMs: 100, nextExpiryMs: Number.POSITIVE_INFINITY };
  const proposed: number[] = [];
  const core = { accepts: true };
  const append = (stampsMs: readonly number[]): boolean => {
    if (core.accepts) proposed.push(...stampsMs);
    return core.accepts;
  };
  const stamps = new SessionStamps(clock, { table: () => table, append }, { defers });
  return { clock, table, proposed, stamps, core };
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
    const { clock, table, proposed, stamps } = setUp();
    stamps.afterDrain(leader);
    const stamped: number[] = [];
    for (let i = 0; i < 20; i += 1) {
      clock.advance(30);
      table.timeMs = stamps.stamp();
      stamped.push(table.timeMs);
    }
    expect(proposed).toEqual([]);
    expect(stamped).toEqual(Array.from({ length: 20 }, (_, i) => 530 + 30 * i));
    clock.advance(50);
    expect(proposed).toHaveLength(1);
  });
});

describe('the leader of a hosted group, which defers timestamp-only entries,', () => {
  function idleFor(ms: number) {
    const made = setUp(1, true);
    made.stamps.afterDrain(leader);
    made.clock.advance(ms);
    expect(made.proposed).toEqual([]);
    return made;
  }

  it('records the deferred time once a session is due to expire, in steps that every replica accepts', () => {
    const { clock, table, proposed } = idleFor(200);
    table.nextExpiryMs = 820;
    clock.advance(149);
    expect(proposed).toEqual([]);
    clock.advance(1);
    expect(proposed).toEqual([600, 700, 800, 850]);
  });

  it('defers at most 60 steps', () => {
    const { clock, proposed } = idleFor(5999);
    clock.advance(1);
    expect([proposed.length, proposed.at(-1)]).toEqual([60, 6500]);
  });

  it('records the deferred time once, ahead of the next session entries', () => {
    const { stamps, proposed } = idleFor(230);
    expect([stamps.stamp(), stamps.stamp()]).toEqual([730, 730]);
    expect(proposed).toEqual([600, 700, 730]);
  });

  it('discards deferred time that the core refuses to append, so that it cannot count against a later command', () => {
    const { clock, stamps, proposed, core } = idleFor(1000);
    core.accepts = false;
    expect(stamps.stamp()).toBe(500);
    core.accepts = true;
    clock.advance(70);
    stamps.catchUp();
    expect(proposed).toEqual([570]);
  });

  it('does not rely on entries of an earlier term, which may have been truncated', () => {
    const { clock, stamps, proposed } = idleFor(200);
    stamps.catchUp();
    stamps.afterDrain({ ...leader, hardState: { term: 3, votedFor: null } });
    clock.advance(100);
    stamps.catchUp();
    expect(proposed).toEqual([600, 700, 600]);
  });
});

it('are 0 in session entries that a follower creates, which does not advance the session clock', () => {
  const { stamps } = setUp();
  expect(stamps.stamp()).toBe(0);
  stamps.afterDrain(follower);
  expect(stamps.stamp()).toBe(0);
});
