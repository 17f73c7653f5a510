import { describe, expect, it } from 'vitest';
import { SharedTurns } from '../../../src/host/shared-turns.ts';

const clockOf = (turns: (() => void)[]) =>
  new SharedTurns({
    now: () => 0,
    wall: () => 0,
    setTimer: () => ({ timer: null }),
    clearTimer: () => {},
    endOfTurn: (callback) => turns.push(callback),
  }).clock;

describe('callbacks that several groups schedule for the end of the event-loop turn', () => {
  it('run in order in one event-loop turn, and callbacks that they schedule run in the next', () => {
    const turns: (() => void)[] = [];
    const done: string[] = [];
    const clock = clockOf(turns);
    clock.endOfTurn(() => {
      done.push('a');
      clock.endOfTurn(() => done.push('c'));
    });
    clock.endOfTurn(() => done.push('b'));
    expect(turns).toHaveLength(1);
    turns.shift()?.();
    expect(done).toEqual(['a', 'b']);
    expect(turns).toHaveLength(1);
    turns.shift()?.();
    expect(done).toEqual(['a', 'b', 'c']);
  });

  it('still run if an earlier one throws', () => {
    const turns: (() => void)[] = [];
    const done: string[] = [];
    const clock = clockOf(turns);
    clock.endOfTurn(() => {
      throw new Error('mine');
    });
    clock.endOfTurn(() => done.push('b'));
    expect(() => turns.shift()?.()).toThrow('mine');
    expect(done).toEqual([]);
    turns.shift()?.();
    expect(done).toEqual(['b']);
    expect(turns).toEqual([]);
  });
});
