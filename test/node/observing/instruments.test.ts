import { describe, expect, it } from 'vitest';
import { Instruments } from '../../../src/node/base/instruments.ts';
import { append, dropPrefix, reset, truncate } from '../../../src/raft/log/log.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { emptyLog } from '../../raft/sample-log.ts';
import { ManualClock } from '../manual-clock.ts';

type Latency = keyof Instruments['latencies'];

function setUp() {
  const clock = new ManualClock();
  const instruments = new Instruments({ id: 'n1', group: 'default' }, clock);
  const log = emptyLog();
  const state = {
    commitIndex: 0,
    durable: { index: 0, hardState: { term: 0, votedFor: null } },
    log,
    drops: {} as RaftState['drops'],
  };
  const propose = (count: number, term: number): void => {
    const from = log.lastIndex + 1;
    for (let index = from; index < from + count; index += 1) append(log, { kind: 'noop', index, term });
    instruments.appended(count, { from, term });
  };
  const advanceTo = (moved: { durable?: number; commit?: number }): void => {
    state.durable.index = moved.durable ?? state.durable.index;
    state.commitIndex = moved.commit ?? state.commitIndex;
    instruments.observe(state);
  };
  /** Returns a latency histogram's count, and its sum in milliseconds. */
  const measured = (latency: Latency): [number, number] => {
    const { count, sum } = instruments.latencies[latency].value();
    return [count, Math.round(sum * 1000)];
  };
  instruments.observe(state);
  return { clock, instruments, log, state, propose, advanceTo, measured };
}

describe('the latency metrics of log entries', () => {
  it('are measured separately for local durability and for commit, in either order', () => {
    const { clock, propose, advanceTo, measured } = setUp();
    propose(2, 1);
    clock.advance(10);
    advanceTo({ durable: 2 });
    expect([measured('append'), measured('commit')]).toEqual([
      [2, 20],
      [0, 0],
    ]);
    clock.advance(5);
    advanceTo({ commit: 2 });
    expect([measured('append'), measured('commit')]).toEqual([
      [2, 20],
      [2, 30],
    ]);
    propose(1, 1);
    clock.advance(3);
    advanceTo({ commit: 3 });
    clock.advance(4);
    advanceTo({ durable: 3 });
    expect([measured('append'), measured('commit')]).toEqual([
      [3, 27],
      [3, 33],
    ]);
  });

  it('record nothing for a batch whose last entry was overwritten, nor for the entries that overwrote it', () => {
    const { clock, log, propose, advanceTo, measured } = setUp();
    propose(3, 1);
    truncate(log, 2);
    for (const index of [2, 3]) append(log, { kind: 'noop', index, term: 2 });
    clock.advance(10);
    advanceTo({ durable: 3, commit: 3 });
    // The entries formed one batch, and its last entry was overwritten.
    expect([measured('append'), measured('commit')]).toEqual([
      [0, 0],
      [0, 0],
    ]);
  });

  it('measure apply latency from when an entry is known to be committed, even if another replica proposed it', () => {
    const { clock, instruments, log, advanceTo, measured } = setUp();
    for (const index of [1, 2, 3]) append(log, { kind: 'noop', index, term: 1 });
    advanceTo({ commit: 2 });
    clock.advance(7);
    advanceTo({ commit: 3 });
    instruments.applied(1);
    expect(measured('apply')).toEqual([0, 0]);
    instruments.applied(2);
    clock.advance(1);
    instruments.applied(3);
    expect(measured('apply')).toEqual([3, 7 + 7 + 1]);
  });

  it('record no apply latency for entries that a snapshot replaced', () => {
    const { clock, instruments, log, advanceTo, measured } = setUp();
    for (const index of [1, 2]) append(log, { kind: 'noop', index, term: 1 });
    advanceTo({ commit: 2 });
    reset(log, 10, 1);
    advanceTo({ durable: 10, commit: 10 });
    append(log, { kind: 'noop', index: 11, term: 1 });
    advanceTo({ commit: 11 });
    clock.advance(5);
    instruments.applied(11);
    expect(measured('apply')).toEqual([1, 5]);
  });

  it('record apply latency for entries that are compacted after being applied', () => {
    const { clock, instruments, log, advanceTo, measured } = setUp();
    for (const index of [1, 2, 3]) append(log, { kind: 'noop', index, term: 1 });
    advanceTo({ commit: 3 });
    clock.advance(2);
    instruments.applied(3);
    dropPrefix(log, 2);
    advanceTo({});
    expect(measured('apply')).toEqual([3, 6]);
  });

  it('continue when reopening the storage replaces the Raft core, but record no apply latency for entries that are already committed when the new core starts', () => {
    const { clock, instruments, propose, state, advanceTo, measured } = setUp();
    propose(2, 1);
    advanceTo({ durable: 2 });
    clock.advance(50);
    const next = { ...state, commitIndex: 1, drops: {} };
    instruments.observe(next);
    next.commitIndex = 2;
    instruments.observe(next);
    expect(measured('commit')).toEqual([2, 100]);
    instruments.applied(2);
    expect(measured('apply')).toEqual([1, 0]);
  });
});

describe('counts of dropped messages', () => {
  it('are summed over the current Raft core and those that ran before the storage was reopened', () => {
    const { instruments, state } = setUp();
    state.drops['stale-term'] = 3;
    state.drops.malformed = 1;
    const next = { ...state, drops: { 'stale-term': 2 } as RaftState['drops'] };
    instruments.observe(next);
    expect(instruments.drops()).toEqual({ 'stale-term': 5, malformed: 1 });
    next.drops['stale-term'] = 4;
    instruments.observe(next);
    expect(instruments.drops()).toEqual({ 'stale-term': 7, malformed: 1 });
  });
});
