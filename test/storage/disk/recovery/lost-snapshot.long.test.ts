import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { LogStorage, StorageInstance } from '../../../../src/storage/contract.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { type BackendName, crashAtEveryEvent, Machine } from '../machine.ts';

const member = (id: string) => ({ id, incarnation: `${id}-0123456789abc`, address: `${id}:1` });
const configuration = configurationOf([member('n1'), member('n2')]);
const textOf = (index: number): string => `entry ${index} of the log.`;
const stateOf = (index: number): string => `state after entry ${index}`;
const termOf = (index: number): number => (index < 5 ? 1 : 2);
const command = (index: number): Entry => commandEntry(index, termOf(index), Buffer.from(textOf(index)));
const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** A log with one block per entry up to `last`, snapshots at the given indexes, and a compaction point. */
class Fixture {
  readonly machine: Machine;
  #boot = 0;

  constructor(backend: BackendName) {
    this.machine = new Machine({ seed: 1, backend });
  }

  async written({
    last,
    snapshots,
    floor,
  }: {
    last: number;
    snapshots: number[];
    floor: number;
  }): Promise<this> {
    await this.open(async (log, instance) => {
      for (const index of range(1, last)) {
        const term = termOf(index);
        const isNew = term !== termOf(index - 1) || index === 1;
        await this.write(log, {
          ...(isNew ? { hardState: { term, votedFor: null } } : {}),
          entries: [command(index)],
        });
      }
      for (const index of snapshots) await this.takeSnapshot(instance, index);
      await this.write(log, { entries: [], floor: { index: floor, term: termOf(floor), configuration } });
    });
    return this;
  }

  async takeSnapshot(instance: StorageInstance, index: number): Promise<void> {
    await instance
      .snapshots('a')
      .write({ index, term: termOf(index), configuration }, [Buffer.from(stateOf(index))]);
  }

  #sequence = 0;
  write(log: LogStorage, request: Omit<Parameters<LogStorage['write']>[0], 'writeId'>): Promise<void> {
    this.#sequence += 1;
    return log.write({ writeId: { boot: this.#boot, sequence: this.#sequence }, ...request });
  }

  async open(
    body: (log: LogStorage, instance: StorageInstance) => Promise<void>,
    how: { events?: number; power: boolean } = { power: false },
  ): Promise<boolean> {
    return this.machine.runProcess(async (storage) => {
      const instance = await storage.open({ id: 'n1' });
      this.#boot = instance.identity.boot;
      const snapshot = await instance.snapshots('a').latest();
      await body(await instance.openLog('a', { snapshot }), instance);
      await instance.close();
    }, how);
  }
}

const indexesOf = async (log: LogStorage, from: number, to: number): Promise<number[]> =>
  (await log.read({ from, to, bytesMax: Number.MAX_SAFE_INTEGER })).map(({ index }) => index);
const isSnapshot = (path: string): boolean => path.endsWith('.snapshot');
const missing = { term: 2, index: 10 };

describe.each(['files', 'level'] as const)('a log of the %s backend whose snapshot is lost', (backend) => {
  it.each([
    { what: 'missing', inject: (machine: Machine) => machine.deleteFiles(isSnapshot) },
    { what: 'damaged', inject: (machine: Machine) => machine.flipBitInFile(stateOf(8)) },
  ])(
    "reports the snapshot's entries as missing, still knows its last entry, and is not modified, when the snapshot is $what",
    async ({ inject }) => {
      const fixture = await new Fixture(backend).written({ last: 10, snapshots: [8], floor: 8 });
      inject(fixture.machine);
      const before = fixture.machine.logs();
      for (let opening = 0; opening < 2; opening += 1) {
        await fixture.open(async (log, instance) => {
          const { damage, ...rest } = log.recovered;
          expect(rest).toMatchObject({
            floor: { index: 0, term: 0, configuration: null },
            lastIndex: 0,
            runs: [],
            configurations: [],
          });
          expect(damage).toMatchObject({
            holes: [{ from: 1, to: 8, anchor: { index: 8, term: 2 } }],
            end: { index: 10, term: 2 },
            configuration,
          });
          expect(damage?.report).toMatch(
            /^shard \d, group a: the log begins after entry 8, but there is no intact snapshot at or after that index; missing .* entries 1 to 8\. The log continues to index 10$/,
          );
          expect(await instance.snapshots('a').latest()).toBeNull();
          expect(await indexesOf(log, 9, 10)).toEqual([9, 10]);
          expect([8, 9, 10].map((index) => log.termAt(index))).toEqual([null, 2, 2]);
        });
        expect(fixture.machine.logs()).toEqual(before);
      }
    },
  );

  it('still reports its last index and term if it has no entries after the lost snapshot', async () => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [10], floor: 10 });
    fixture.machine.deleteFiles(isSnapshot);
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 0 });
      expect(log.recovered.damage).toMatchObject({
        holes: [{ from: 1, to: 10, anchor: { index: 10, term: 2 } }],
        end: { index: 10, term: 2 },
      });
    });
  });

  it('starts after an older snapshot if one is still there', async () => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [3], floor: 3 });
    await fixture.open(async (log, instance) => {
      // Hold the snapshot, as a backup would, so that it survives the next snapshot and compaction.
      const latest = await instance.snapshots('a').latest();
      if (latest === null) throw new Error('no snapshot');
      await instance.snapshots('a').hold(latest);
      await fixture.takeSnapshot(instance, 8);
      await fixture.write(log, { entries: [], floor: { index: 8, term: 2, configuration } });
    });
    fixture.machine.flipBitInFile(stateOf(8));
    await fixture.open(async (log, instance) => {
      expect(log.recovered).toMatchObject({ floor: { index: 3, term: 1, configuration }, lastIndex: 3 });
      expect(log.recovered.damage?.holes).toMatchObject([{ from: 4, to: 8, anchor: { index: 8, term: 2 } }]);
      expect((await instance.snapshots('a').latest())?.index).toBe(3);
    });
  });

  it('reports no damage if an older snapshot is intact and the log still holds all entries after that one', async () => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [4, 8], floor: 4 });
    fixture.machine.flipBitInFile(stateOf(8));
    await fixture.open(async (log, instance) => {
      expect(log.recovered).toMatchObject({ floor: { index: 4 }, lastIndex: 10, damage: null });
      expect((await instance.snapshots('a').latest())?.index).toBe(4);
    });
  });

  it('can be repaired newest entries first, with a reopening in between, and then starts at index 1', async () => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [8], floor: 8 });
    fixture.machine.deleteFiles(isSnapshot);
    await fixture.open(async (log) => {
      await fixture.write(log, { hardState: { term: 2, votedFor: null, missing }, entries: [] });
      const remaining = await log.repair([command(6), command(7), command(8)]);
      expect(remaining?.damage?.holes).toMatchObject([{ from: 1, to: 5, anchor: { index: 6, term: 2 } }]);
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 0, hardState: { missing } });
      expect(log.recovered.damage).toMatchObject({
        holes: [{ from: 1, to: 5 }],
        end: { index: 10, term: 2 },
      });
      expect(await indexesOf(log, 6, 10)).toEqual([6, 7, 8, 9, 10]);
      const repaired = await log.repair(range(1, 5).map(command));
      expect(repaired).toMatchObject({
        damage: null,
        floor: { index: 0 },
        lastIndex: 10,
        runs: [
          { term: 1, firstIndex: 1 },
          { term: 2, firstIndex: 5 },
        ],
      });
      await fixture.write(log, { hardState: { term: 2, votedFor: null }, entries: [command(11)] });
    });
    for (let opening = 0; opening < 2; opening += 1) {
      await fixture.open(async (log) => {
        expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 11, damage: null });
        expect(await indexesOf(log, 1, 11)).toEqual(range(1, 11));
      });
    }
    // A new snapshot below the stored compaction point moves that point back.
    await fixture.open(async (log, instance) => {
      await fixture.takeSnapshot(instance, 6);
      await fixture.write(log, { entries: [], floor: { index: 6, term: 2, configuration } });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 6, term: 2 }, lastIndex: 11, damage: null });
      expect(await indexesOf(log, 7, 11)).toEqual(range(7, 11));
    });
  });

  it("can be overwritten from index 1 with a leader's entries, as an alternative to restoring the lost entries with `repair`", async () => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [8], floor: 8 });
    fixture.machine.deleteFiles(isSnapshot);
    const hardState = { term: 3, votedFor: null, missing };
    await fixture.open(async (log) => {
      await fixture.write(log, { hardState, cutFrom: 1, entries: [] });
      await fixture.write(log, { entries: range(1, 4).map(command) });
    });
    // The stored compaction point still shows that its entry is committed, so entries up to it count as
    // missing.
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ lastIndex: 4, hardState: { missing } });
      expect(log.recovered.damage).toMatchObject({
        holes: [{ from: 5, to: 8, anchor: { index: 8, term: 2 } }],
        end: { index: 8, term: 2 },
      });
      await fixture.write(log, { cutFrom: 5, entries: range(5, 9).map(command) });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 9, damage: null });
      expect(await indexesOf(log, 1, 9)).toEqual(range(1, 9));
    });
  });

  it.each([
    { what: 'beyond the end of the log', index: 12 },
    { what: 'below the old compaction point', index: 6 },
  ])("is undamaged after installing a leader's snapshot $what", async ({ index }) => {
    const fixture = await new Fixture(backend).written({ last: 10, snapshots: [8], floor: 8 });
    fixture.machine.deleteFiles(isSnapshot);
    const term = termOf(index);
    await fixture.open(async (log, instance) => {
      await fixture.write(log, { hardState: { term: 2, votedFor: null, missing }, entries: [] });
      await fixture.takeSnapshot(instance, index);
      await fixture.write(log, { entries: [], floor: { index, term, configuration } });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index, term }, lastIndex: index, damage: null });
      expect(log.recovered.hardState.missing).toEqual(missing);
      await fixture.write(log, { entries: [command(index + 1)] });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index, term }, lastIndex: index + 1, damage: null });
    });
  });

  it('reports two missing ranges if a later block is corrupt too', async () => {
    const fixture = await new Fixture(backend).written({ last: 12, snapshots: [6], floor: 6 });
    fixture.machine.deleteFiles(isSnapshot);
    fixture.machine.damageBlock(textOf(9), 'flipped');
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 0 });
      expect(log.recovered.damage?.holes).toMatchObject([
        { from: 1, to: 6, anchor: { index: 6, term: 2 } },
        { from: 9, to: 9, anchor: { index: 9, term: 2 } },
      ]);
      expect(await indexesOf(log, 7, 8)).toEqual([7, 8]);
    });
  });

  it('reports its last entry as unknown if its last block is corrupt too', async () => {
    const fixture = await new Fixture(backend).written({ last: 12, snapshots: [6], floor: 6 });
    fixture.machine.deleteFiles(isSnapshot);
    fixture.machine.damageBlock(textOf(12), 'flipped');
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 0 });
      expect(log.recovered.damage).toMatchObject({ holes: [], end: null, configuration });
      const unknown = { term: 2, index: null };
      await fixture.write(log, {
        hardState: { term: 2, votedFor: null, missing: unknown },
        entries: range(1, 9).map(command),
      });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 9, damage: null });
      expect(log.recovered.hardState.missing).toEqual({ term: 2, index: null });
    });
  });

  it("reports its last entry as unknown if the lost snapshot was ahead of the log's end, and the log had not been compacted up to it yet", async () => {
    const fixture = await new Fixture(backend).written({ last: 6, snapshots: [4], floor: 4 });
    // Simulate a leader's snapshot that was stored and acknowledged just before the machine stopped.
    await fixture.open((_log, instance) => fixture.takeSnapshot(instance, 9));
    fixture.machine.flipBitInFile(stateOf(9));
    const unknown = { term: 2, index: null };
    await fixture.open(async (log, instance) => {
      expect((await instance.snapshots('a').latest())?.index).toBe(4);
      expect(log.recovered).toMatchObject({ floor: { index: 4 }, lastIndex: 6 });
      expect(log.recovered.damage).toMatchObject({ holes: [], end: null });
      expect(log.recovered.damage?.report).toMatch(
        /after index 6\. Cause: the snapshot at index 9 is damaged/,
      );
      await fixture.write(log, {
        hardState: { term: 2, votedFor: null, missing: unknown },
        entries: [command(7), command(8)],
      });
    });
    await fixture.open(async (log) => {
      expect(log.recovered).toMatchObject({
        lastIndex: 8,
        damage: { end: null },
        hardState: { missing: unknown },
      });
      await fixture.write(log, { entries: [command(9)] });
    });
    // The log now holds every entry that the damaged snapshot could have included.
    await fixture.open(async (log) => expect(log.recovered).toMatchObject({ lastIndex: 9, damage: null }));
  });

  it.each([true, false])('can be repaired despite a crash at any moment (power loss: %s)', async (power) => {
    await crashAtEveryEvent(async (events) => {
      const fixture = await new Fixture(backend).written({ last: 6, snapshots: [4], floor: 4 });
      fixture.machine.deleteFiles(isSnapshot);
      const repair = async (log: LogStorage): Promise<void> => {
        if (log.recovered.damage === null) return;
        await fixture.write(log, { hardState: { term: 2, votedFor: null, missing }, entries: [] });
        for (let remaining = log.recovered.damage.holes; remaining.length > 0;) {
          const { to } = remaining[0] ?? { to: 0 };
          remaining = (await log.repair([command(to)]))?.damage?.holes ?? [];
        }
      };
      const ended = await fixture.open(repair, { events, power });
      await fixture.open(async (log) => {
        expect(log.recovered).toMatchObject({ floor: { index: 0 } });
        expect(log.recovered.damage?.end ?? { index: log.recovered.lastIndex, term: 2 }).toEqual({
          index: 6,
          term: 2,
        });
        await repair(log);
        expect(await indexesOf(log, 1, 6)).toEqual(range(1, 6));
      });
      return ended;
    });
  });
});
