import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { LogStorage, StorageInstance } from '../../../../src/storage/contract.ts';
import { StorageFailed } from '../../../../src/storage/errors.ts';
import { commandEntry, configurationOf, firstWrite } from '../../../support/entries.ts';
import { type BackendName, Machine } from '../machine.ts';

const configuration = configurationOf([]);
const textOf = (index: number): string => `entry ${index} of the log.`;
const command = (index: number): Entry => commandEntry(index, 1, Buffer.from(textOf(index)));

/**
 * A log of ten entries, one per block, with a snapshot at `snapshotIndex` that the log was not yet compacted
 * to.
 */
class Fixture {
  readonly machine: Machine;

  constructor(backend: BackendName) {
    this.machine = new Machine({ seed: 1, backend });
  }

  async written(snapshotIndex: number): Promise<this> {
    await this.open(async (log, instance) => {
      await log.write(firstWrite(1, [command(1)]));
      for (let index = 2; index <= 10; index += 1) {
        await log.write({ writeId: { boot: 1, sequence: index }, entries: [command(index)] });
      }
      await instance
        .snapshots('a')
        .write({ index: snapshotIndex, term: 1, configuration }, [Buffer.from('state')]);
    });
    return this;
  }

  async open(body: (log: LogStorage, instance: StorageInstance) => Promise<void>): Promise<void> {
    await this.machine.runProcess(
      async (storage) => {
        const instance = await storage.open({ id: 'n1' });
        await body(await instance.openLog('a'), instance);
        await instance.close();
      },
      { power: false },
    );
  }
}

const indexesOf = async (log: LogStorage, from: number, to: number): Promise<number[]> =>
  (await log.read({ from, to, bytesMax: Number.MAX_SAFE_INTEGER })).map(({ index }) => index);

describe.each(['files', 'level'] as const)(
  'a log of the %s backend with a hole (a range of lost entries)',
  (backend) => {
    it('opens without reporting damage and starts after a snapshot, at every open, if that snapshot includes the lost entries', async () => {
      const fixture = await new Fixture(backend).written(6);
      fixture.machine.damageBlock(textOf(3), 'flipped');
      for (let opening = 0; opening < 2; opening += 1) {
        await fixture.open(async (log, instance) => {
          expect(log.recovered).toMatchObject({
            damage: null,
            floor: { index: 6, term: 1 },
            lastIndex: 10,
            runs: [{ term: 1, firstIndex: 7 }],
          });
          // The covered hole is still reported.
          expect(log.recovered.covered?.holes).toEqual([{ from: 3, to: 3 }]);
          expect(log.recovered.covered?.report).toMatch(
            /^shard \d, group a: missing or corrupt in the middle of the log: entries 3 to 3\. .*The snapshot at index 6 covers the missing entries$/,
          );
          expect(await indexesOf(log, 7, 10)).toEqual([7, 8, 9, 10]);
          expect((await instance.snapshots('a').latest())?.index).toBe(6);
        });
      }
      await fixture.open(async (log, instance) => {
        await log.write({ writeId: { boot: 4, sequence: 1 }, entries: [command(11)] });
        await instance.snapshots('a').write({ index: 8, term: 1, configuration }, [Buffer.from('later')]);
        await log.write({
          writeId: { boot: 4, sequence: 2 },
          entries: [],
          floor: { index: 8, term: 1, configuration },
        });
      });
      await fixture.open(async (log) => {
        expect(log.recovered).toMatchObject({ damage: null, floor: { index: 8 }, lastIndex: 11 });
        expect(log.recovered.covered).toBeUndefined();
        expect(await indexesOf(log, 9, 11)).toEqual([9, 10, 11]);
      });
    });

    it.each([
      { what: 'includes the last entry of the snapshot', snapshotIndex: 3, from: 3, to: 3 },
      { what: 'lies after the snapshot', snapshotIndex: 2, from: 3, to: 3 },
    ])(
      'reports damage if the snapshot does not cover the hole, because the hole $what',
      async ({ snapshotIndex, from, to }) => {
        const fixture = await new Fixture(backend).written(snapshotIndex);
        fixture.machine.damageBlock(textOf(3), 'flipped');
        await fixture.open(async (log) => {
          expect(log.recovered).toMatchObject({ floor: { index: 0 }, lastIndex: 2 });
          expect(log.recovered.damage?.holes).toMatchObject([{ from, to }]);
        });
      },
    );

    it('reports only the later of two holes as damage if a snapshot covers the first', async () => {
      const fixture = await new Fixture(backend).written(6);
      fixture.machine.damageBlock(textOf(3), 'flipped');
      fixture.machine.damageBlock(textOf(8), 'flipped');
      await fixture.open(async (log) => {
        expect(log.recovered).toMatchObject({ floor: { index: 6 }, lastIndex: 7 });
        expect(log.recovered.damage?.holes).toMatchObject([{ from: 8, to: 8 }]);
        expect(log.recovered.covered?.holes).toEqual([{ from: 3, to: 3 }]);
        expect(log.recovered.damage?.end).toEqual({ index: 10, term: 1 });
      });
    });

    it("no longer reports damage once it is replaced by a leader's snapshot that conflicts with it and ends before the hole", async () => {
      const fixture = await new Fixture(backend).written(1);
      fixture.machine.damageBlock(textOf(5), 'flipped');
      await fixture.open(async (log, instance) => {
        const floor = { index: 3, term: 2, configuration };
        await instance.snapshots('a').write(floor, [Buffer.from('of another leader')]);
        const missing = { term: 1, index: 10 };
        // Write in the Raft core's order: the hard state, the compaction point, then a hard state without
        // `missing`.
        await Promise.all([
          log.write({
            writeId: { boot: 2, sequence: 1 },
            hardState: { term: 2, votedFor: null, missing },
            entries: [],
          }),
          log.write({ writeId: { boot: 2, sequence: 2 }, entries: [], floor }),
          log.write({
            writeId: { boot: 2, sequence: 3 },
            hardState: { term: 2, votedFor: null },
            entries: [],
          }),
        ]);
      });
      await fixture.open(async (log) => {
        expect(log.recovered).toMatchObject({
          hardState: { term: 2 },
          floor: { index: 3, term: 2 },
          lastIndex: 3,
          damage: null,
        });
        expect(log.recovered.hardState.missing).toBeUndefined();
      });
    });

    it('still reports a hole at the end of the log after compaction up to just before the hole', async () => {
      const fixture = await new Fixture(backend).written(1);
      // Opening writes an open record after the last entry, which records that entry's index and term.
      await fixture.open(async () => {});
      fixture.machine.damageBlock(textOf(9), 'flipped');
      fixture.machine.damageBlock(textOf(10), 'flipped');
      const missing = { term: 1, index: 10 };
      const floor = { index: 8, term: 1, configuration };
      await fixture.open(async (log, instance) => {
        await instance.snapshots('a').write(floor, [Buffer.from('state')]);
        await log.write({
          writeId: { boot: 3, sequence: 1 },
          hardState: { term: 1, votedFor: null, missing },
          entries: [],
        });
        await log.write({ writeId: { boot: 3, sequence: 2 }, entries: [], floor });
      });
      for (let opening = 0; opening < 2; opening += 1) {
        await fixture.open(async (log) => {
          expect(log.recovered).toMatchObject({ floor: { index: 8 }, lastIndex: 8, hardState: { missing } });
          expect(log.recovered.damage?.holes).toMatchObject([{ from: 9, to: 10 }]);
          expect(log.recovered.damage?.end).toEqual({ index: 10, term: 1 });
        });
      }
      await fixture.open(async (log) => {
        expect((await log.repair([command(9), command(10)]))?.damage).toBeNull();
        expect(await indexesOf(log, 9, 10)).toEqual([9, 10]);
      });
    });
  },
);

it('lost entries that a snapshot covers are also reported when the log is reopened without closing the storage', async () => {
  const { machine } = await new Fixture('files').written(6);
  await machine.runProcess(
    async (storage) => {
      const instance = await storage.open({ id: 'n1', isShared: true });
      const snapshot = await instance.snapshots('a').latest();
      const before = await instance.openLog('a', { snapshot });
      machine.flipBitInFile(textOf(3));
      await expect(indexesOf(before, 3, 3)).rejects.toThrow(StorageFailed);
      await instance.closeLog?.('a');

      const log = await instance.openLog('a', { snapshot });
      expect(log.recovered).toMatchObject({ damage: null, floor: { index: 6, term: 1 }, lastIndex: 10 });
      expect(log.recovered.covered?.holes).toEqual([{ from: 3, to: 3 }]);
      expect(log.recovered.covered?.report).toMatch(
        /^shard \d, group a: .*entries 3 to 3\. .*at index 6 covers the missing entries$/,
      );
      expect(await indexesOf(log, 7, 10)).toEqual([7, 8, 9, 10]);
      await instance.close();
    },
    { power: false },
  );
});
