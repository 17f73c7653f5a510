import { expect, it } from 'vitest';
import { MigrationSlot } from '../../../src/definition/replica/plugin/memory/migration-slot.ts';
import { slotQueueOf } from '../../../src/definition/replica/plugin/memory/slot-queue.ts';
import { ThreadMemory } from '../../../src/node/memory/thread-memory.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const MIB = 2 ** 20;

/** Runs a script in virtual time, on a thread that has room for 100 MiB and a group of each size. */
function withGroups(sizesMib: number[], script): Promise<void> {
  return VirtualCluster.play(async (cluster) => {
    const thread = new ThreadMemory(() => 124 * MIB);
    const groups = sizesMib.map((mib) => {
      const group = { partsMib: null, leads: false, snapshot: undefined, slot: null };
      const measure = () => {
        thread.set(group, { size: mib * MIB, doubled: group.slot.stalledBytes });
        return mib * MIB;
      };
      group.slot = new MigrationSlot(slotQueueOf(thread), {
        clock: cluster.clock,
        electionTimeoutMs: 1000,
        measure,
        migrationBytes: () => group.partsMib && group.partsMib * MIB,
        snapshotInProgress: () => group.snapshot,
        leads: () => group.leads,
      });
      measure();
      return group;
    });
    const waiting = () => groups.flatMap(({ slot }, at) => (slot.isWaiting ? [at] : []));
    await script({ groups, waiting, thread, sleep: (ms) => cluster.sleep(ms) });
    for (const { slot } of groups) slot.close();
  });
}

it('large groups get their slots in order, and small ones share 5% of the heap beside them', () =>
  withGroups([10, 20, 10, 2, 2, 2], async ({ groups, waiting }) => {
    const waits = groups.map(({ slot }) => slot.take());
    expect(waiting()).toEqual([1, 2, 5]);
    groups[3].slot.leave();
    expect(waiting()).toEqual([1, 2]);
    groups[0].slot.leave();
    expect(waiting()).toEqual([2]);
    await waits[1];
    expect(groups[1].slot.take()).toBeUndefined();
  }));

it('a group that closes passes its slot on, and one that closes while it waits gets none', () =>
  withGroups([10, 10, 10], async ({ groups, waiting }) => {
    const waits = groups.map(({ slot }) => slot.take());
    groups[0].partsMib = 5;
    groups[1].slot.close();
    await waits[1];
    groups[0].slot.close();
    expect(waiting()).toEqual([]);
  }));

it('a slot lasts while the parts arrive, and until a snapshot of the old rows is written', () =>
  withGroups([10, 10], async ({ groups: [first, second], waiting, sleep }) => {
    for (let part = 1; part <= 5; part += 1) {
      first.slot.take();
      second.slot.take();
      first.partsMib = part;
      first.slot.leave();
      await sleep(9000);
      expect(waiting()).toEqual([1]);
    }
    first.slot.onStep();
    Object.assign(first, { partsMib: null, snapshot: sleep(2000) });
    first.slot.leave();
    await sleep(1900);
    expect(waiting()).toEqual([1]);
    await sleep(200);
    expect(waiting()).toEqual([]);
  }));

it('parts without an activation lose their slot, count as state, and need a new slot to continue', () =>
  withGroups([10, 10], async ({ groups: [first, second], waiting, thread, sleep }) => {
    first.slot.take();
    first.partsMib = 6;
    second.slot.take();
    await sleep(10_500);
    expect([waiting(), thread.usedBytes / MIB]).toEqual([[], 26]);
    first.slot.take();
    expect(waiting()).toEqual([0]);
    second.slot.leave();
    expect([waiting(), thread.usedBytes / MIB]).toEqual([[], 20]);
  }));

it.each([
  ['is elected', ([, second]) => Object.assign(second, { leads: true })],
  [
    'the parts are deleted',
    ([first]) => {
      first.partsMib = null;
      first.slot.leave();
    },
  ],
  [
    'the stalled migration goes on and ends',
    ([first]) => {
      expect(first.slot.take()).toBeUndefined();
      first.partsMib = null;
      first.slot.leave();
    },
  ],
])('a follower whose heap has no room beside stalled parts waits, until: %s', (_, change) =>
  withGroups([27, 27, 1], async ({ groups, waiting, sleep }) => {
    groups[0].slot.take();
    groups[0].partsMib = 25;
    groups[1].slot.take();
    await sleep(60_000);
    groups[2].slot.take();
    expect(waiting()).toEqual([1]);
    change(groups);
    await sleep(1000);
    expect(waiting()).toEqual([]);
  }),
);
