import { describe, expect, it } from 'vitest';
import { ThreadMemory } from '../../../src/node/memory/thread-memory.ts';

const MIB = 2 ** 20;

/** Returns for each size whether its group has reached its capacity. */
function shortOnes(heapMib: number, sizesMib: number[], doubledShare = 0): boolean[] {
  const thread = new ThreadMemory(() => heapMib * MIB);
  const groups = sizesMib.map((mib) => ({ size: mib * MIB, doubled: doubledShare * mib * MIB }));
  for (const group of groups) thread.set(group, group);
  return groups.map((group) => group.size >= thread.capacityOf(group));
}

describe('the groups of one thread', () => {
  it('are short together, although each is small', () => {
    expect(shortOnes(96, Array(40).fill(1.2))).not.toContain(true);
    expect(shortOnes(96, Array(40).fill(1.4))).not.toContain(false);
  });

  it('count the memory of hundreds of replicas beside their states', () => {
    // A host with this heap and these groups runs out of memory at about 22 MiB of rows.
    expect(shortOnes(96, Array(400).fill(18 / 400))).not.toContain(false);
    expect(shortOnes(96, Array(400).fill(15 / 400))).not.toContain(true);
  });

  it('reserve a second copy only for the largest', () => {
    expect(shortOnes(512, [80, 80, 80, 80])).toEqual([false, false, false, false]);
    expect(shortOnes(512, [160, 60, 50, 50])).toEqual([true, true, true, true]);
  });

  it('count the timers of each twice', () => {
    expect(shortOnes(512, [40, 40, 40, 40], 1)).not.toContain(true);
    expect(shortOnes(512, [50, 50, 50, 50], 1)).not.toContain(false);
  });

  it('do not stop a tiny group beside a full one, nor lower the capacity of a group beside an empty one', () => {
    expect(shortOnes(512, [290, 1])).toEqual([true, false]);
    expect(shortOnes(48, [0.4 * 24, 0])).toEqual([false, false]);
  });

  it('let a draft use the memory that the other drafts leave free, and at least its equal part', () => {
    const thread = new ThreadMemory(() => 224 * MIB);
    const groups = Array.from({ length: 100 }, () => ({}));
    for (const group of groups) thread.set(group, { size: 0, doubled: 0 });
    const [first, second] = groups;
    expect(thread.limitDraft(first, 4 * MIB)).toBe(10 * MIB);
    expect(thread.limitDraft(second, 0)).toBe(6 * MIB);
    thread.limitDraft(first, 10 * MIB);
    expect(thread.limitDraft(second, 0)).toBe(MIB / 10);
    thread.delete(first);
    expect(thread.limitDraft(second, 0)).toBe(10 * MIB);
  });

  it('have room again once the largest has shrunk or closed', () => {
    const thread = new ThreadMemory(() => 512 * MIB);
    const [large, middle, small] = [{}, {}, {}];
    const set = (group, mib) => thread.set(group, { size: mib * MIB, doubled: 0 });
    const capacityMib = () => Math.round(thread.capacityOf(small) / MIB);
    for (const [group, mib] of [
      [small, 1],
      [middle, 100],
      [large, 140],
    ])
      set(group, mib);
    expect(capacityMib()).toBe(35);
    set(large, 50);
    expect(capacityMib()).toBe(132);
    thread.delete(middle);
    expect(capacityMib()).toBe(182);
  });
});
