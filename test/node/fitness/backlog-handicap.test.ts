import { describe, expect, it, vi } from 'vitest';
import { BacklogHandicap } from '../../../src/node/leadership/backlog-handicap.ts';
import { ManualClock } from '../manual-clock.ts';

/** A member with an election timeout of 1 s, whose state machine is two of those behind. */
class Member {
  readonly clock = new ManualClock();
  readonly state = {
    role: 'follower',
    hardState: { term: 1 },
    log: { lastIndex: 0 },
    fitness: { handicaps: [], transferredTerm: 0 },
    options: { electionTimeoutMaxMs: 1000 },
  };
  readonly gate = {
    isClosed: true,
    pace: { appliedIndex: 0, busyMs: 0, isBehindBy: (timeouts: number) => timeouts < 2 },
    canFinish: ({ isLate }) => !isLate,
    onLeaderBehind: vi.fn(),
  };
  readonly held = { all: [] };
  readonly handicap = new BacklogHandicap(this.state, this.clock, this.gate, this.held);

  /** Lets time pass in which the state machine applies ten entries, and returns whether the leader must then stay. */
  staysAfter(ms: number, msPerEntry = 10): boolean {
    this.clock.advance(ms);
    this.gate.pace.appliedIndex += 10;
    this.gate.pace.busyMs += 10 * msPerEntry;
    this.handicap.update();
    return this.handicap.mustStay;
  }

  /** Follows a handicapped leader at 10 ms for each entry, and then leads the next term. */
  succeed({ isBusy = false, transferredTerm = 2, inherited = 0 } = {}): this {
    this.handicap.onLeaderHandicapped({ isBusy: true }, isBusy);
    this.staysAfter(500);
    this.handicap.onLeaderHandicapped({ isBusy: true }, isBusy);
    this.state.role = 'leader';
    this.state.hardState.term = 2;
    this.state.fitness.transferredTerm = transferredTerm;
    this.state.log.lastIndex = this.gate.pace.appliedIndex + inherited;
    this.handicap.update();
    return this;
  }
}

it("a follower's backlog is no handicap for an election timeout after its leader has reported a long log", () => {
  const { handicap, clock, gate } = new Member();
  handicap.onLeaderHandicapped({ isBusy: false }, true);
  expect(gate.onLeaderBehind).toHaveBeenCalledOnce();
  expect(handicap.update()).toBe(true);
  handicap.onLeaderHandicapped({ isBusy: true }, true);
  clock.advance(999);
  expect(handicap.update()).toBe(false);
  clock.advance(1);
  expect(handicap.update()).toBe(true);
});

describe('a leader that holds commands', () => {
  const timely = { timeoutMs: 5000, forwards: false };
  const late = { ...timely, isLate: true };

  function holding(...calls: object[]): Member {
    const member = new Member();
    member.state.role = 'leader';
    member.held.all = calls;
    return member;
  }

  it('stays if most of those that cannot be forwarded can finish', () => {
    expect(holding(timely, timely, late).staysAfter(0)).toBe(true);
    expect(holding(timely, late).staysAfter(0)).toBe(false);
    expect(holding({ ...timely, forwards: true }).staysAfter(0)).toBe(false);
  });

  it('does not stay for a load that has outlasted its timeouts, unless all can finish', () => {
    const member = holding(timely, timely, late);
    expect([0, 5000, 1].map((ms) => member.staysAfter(ms))).toEqual([true, true, false]);
    member.held.all.pop();
    expect(member.staysAfter(0)).toBe(true);
  });

  it('stays after the last has passed, until its gate opens', () => {
    const member = holding(timely);
    member.staysAfter(0);
    member.held.all = [];
    expect(member.staysAfter(0)).toBe(true);
    member.gate.isClosed = false;
    expect(member.staysAfter(0)).toBe(false);
  });

  it('does not stay if it lacks disk space', () => {
    const member = holding(timely);
    member.state.fitness.handicaps.push('state-space');
    expect(member.staysAfter(0)).toBe(false);
  });
});

describe('the successor of a handicapped leader', () => {
  it('stays for 60 election timeouts if it keeps up', () => {
    const member = new Member().succeed();
    member.gate.isClosed = false;
    expect([59_999, 1].map((ms) => member.staysAfter(ms))).toEqual([true, false]);
  });

  it('stays for as long as it is behind, if leading has slowed it by more than half', () => {
    expect(new Member().succeed().staysAfter(1000, 15)).toBe(false);
    const member = new Member().succeed();
    expect(member.staysAfter(1000, 16)).toBe(true);
    expect([50_000, 50_000].map((ms) => member.staysAfter(ms))).toEqual([true, true]);
  });

  it('does not stay if it was busy as a follower, or was elected without a transfer', () => {
    expect(new Member().succeed({ isBusy: true }).staysAfter(1000, 16)).toBe(false);
    expect(new Member().succeed({ transferredTerm: 0 }).staysAfter(1000, 16)).toBe(false);
  });

  it.each([
    [4999, true],
    [5000, false],
  ])('blames the role for a slowdown %i ms after it last had inherited entries: %s', (ms, stays) => {
    const member = new Member().succeed({ inherited: 30 });
    member.staysAfter(4000);
    member.staysAfter(4000);
    expect(member.staysAfter(ms, 16)).toBe(stays);
  });

  it('compares only with its pace since the last break in the reports', () => {
    const member = new Member();
    member.handicap.onLeaderHandicapped({ isBusy: true }, false);
    member.staysAfter(2000, 100);
    expect(member.succeed().staysAfter(1000, 16)).toBe(true);
  });
});
