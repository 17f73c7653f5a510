import { describe, expect, it } from 'vitest';
import type { Database } from '../../../../src/platform/database.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { LogHole, LogStorage, RecoveredLog } from '../../../../src/storage/contract.ts';
import { fileStorage, type Storage } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { type BackendName, type BlockDamage, crashAtEveryEvent, Machine } from '../machine.ts';
import { type Change, contentOf, ExpectedLog } from './expected-log.ts';

const configuration = configurationOf([]);
const textOf = (index: number, term: number): string => `entry ${index} of term ${term}.`;
const command = (index: number, term: number): Entry =>
  commandEntry(index, term, Buffer.from(textOf(index, term)));
const hardStateWithTerm = (term: number): Change => ({ hardState: { term, votedFor: null } });

/**
 * A simulated machine with one log, written with one block per write, and a model of its expected content.
 */
class Fixture {
  readonly machine: Machine;
  readonly truth = new ExpectedLog('orders');

  private constructor(backend: BackendName) {
    this.machine = new Machine({ seed: 1, backend });
  }

  /**
   * Writes the blocks 1 2 | 3 | 4 5 | 6 | 7 8 9 | 9. They span three terms, and the last block overwrites
   * entry 9.
   */
  static async written(backend: BackendName): Promise<Fixture> {
    const fixture = new Fixture(backend);
    await fixture.withLog(async (log) => {
      const write = (change: Change): Promise<void> => fixture.truth.write(log, change);
      await write({ ...hardStateWithTerm(1), entries: [command(1, 1), command(2, 1)] });
      await write({ entries: [command(3, 1)] });
      const changed: Entry = {
        kind: 'configuration',
        index: 4,
        term: 2,
        clusterId: '00000000000000ff',
        configuration,
      };
      await write({ ...hardStateWithTerm(2), entries: [changed, command(5, 2)] });
      await write({ entries: [command(6, 2)] });
      await write({ entries: [command(7, 2), command(8, 2), command(9, 2)] });
      await write({ ...hardStateWithTerm(3), cutFrom: 9, entries: [command(9, 3)] });
    });
    return fixture;
  }

  /** Runs one process that opens the log, and closes it at the end if `closes` is set. */
  async withLog(
    body: (log: LogStorage) => Promise<void>,
    options: { readonly power: boolean; readonly events?: number; readonly closes?: boolean } = {
      power: false,
      closes: true,
    },
  ): Promise<boolean> {
    return this.machine.runProcess(async (storage: Storage) => {
      const instance = await storage.open({ id: 'n1' });
      await body(await instance.openLog('orders'));
      if (options.closes === true) await instance.close();
    }, options);
  }

  /** Opens the log in a new process without writing to it, and returns what was recovered. */
  async opened(): Promise<{ recovered: RecoveredLog; outcome: string; entries: readonly Entry[] }> {
    const found: { recovered: RecoveredLog; outcome: string; entries: readonly Entry[] }[] = [];
    await this.withLog(async (log) => {
      const { recovered } = log;
      const entries = await contentOf(log, recovered.floor.index + 1, recovered.lastIndex);
      const outcome = await this.truth.outcomeOf(log, 'opened').catch(() => 'other');
      found.push({ recovered, outcome, entries });
    });
    const [one] = found;
    if (one === undefined) throw new Error('the log did not open');
    return one;
  }
}

const powerLoss = { power: true } as const;
const damageKinds: readonly BlockDamage[] = ['flipped', 'zeroed', 'removed'];
/** The hard state that the Raft core writes first to a damaged log whose end is known. */
const missing: Change = { hardState: { term: 3, votedFor: null, missing: { term: 3, index: 9 } } };
const missingTail: Change = { hardState: { term: 3, votedFor: null, missing: { term: 3, index: null } } };

describe.each(['files', 'level'] as const)('a log on disk (%s backend)', (backend: BackendName) => {
  it.each(damageKinds)(
    'with one damaged block (%s) opens with a hole (a range of lost entries), and is not modified on disk',
    async (how) => {
      const fixture = await Fixture.written(backend);
      fixture.machine.damageBlock(textOf(6, 2), how);
      const before = fixture.machine.logs();
      for (let opening = 0; opening < 2; opening += 1) {
        const { recovered, outcome } = await fixture.opened();
        expect(outcome).toBe('holes');
        expect(recovered).toMatchObject({
          lastIndex: 5,
          runs: [
            { term: 1, firstIndex: 1 },
            { term: 2, firstIndex: 4 },
          ],
          configurations: [{ index: 4 }],
          damage: { holes: [{ from: 6, to: 6, anchor: { index: 6, term: 2 } }], end: { index: 9, term: 3 } },
        });
        expect(fixture.machine.logs()).toEqual(before);
      }
    },
  );

  it.each(damageKinds)(
    'with two damaged blocks (%s) is repaired one entry at a time, with power loss after each repair',
    async (how) => {
      const fixture = await Fixture.written(backend);
      const { truth, machine } = fixture;
      machine.damageBlock(textOf(8, 2), how);
      machine.damageBlock(textOf(3, 1), how);
      const remainingHoles: (readonly LogHole[])[] = [];
      for (let outcome = 'holes'; outcome !== 'exact';) {
        await fixture.withLog(async (log) => {
          outcome = await truth.outcomeOf(log, 'between repairs');
          const { damage } = log.recovered;
          remainingHoles.push(damage?.holes ?? []);
          if (damage !== null) await log.repair(truth.pieceOf(damage.holes, 1));
        }, powerLoss);
      }
      // The lost block ended with entry 9, which a later block overwrote in a new term, so the hole is only 7
      // to 8.
      const anchor = { index: 9, term: 3 };
      const second = { from: 3, to: 3, anchor: { index: 4, term: 2 } };
      expect(remainingHoles).toEqual([
        [second, { from: 7, to: 8, anchor }],
        [second, { from: 7, to: 7, anchor: { index: 8, term: 2 } }],
        [second],
        [],
      ]);
    },
  );

  it('is undamaged as soon as its last lost entry is repaired, and then accepts normal writes without reopening', async () => {
    const fixture = await Fixture.written(backend);
    const { truth, machine } = fixture;
    machine.damageBlock(textOf(5, 2), 'flipped');
    await fixture.withLog(async (log) => {
      // The lost block started a new term, so it may have truncated the earlier entries. They count as
      // missing too.
      const holes = [{ from: 1, to: 5, anchor: { index: 5, term: 2 } }];
      expect(log.recovered).toMatchObject({ lastIndex: 0, runs: [], damage: { holes } });
      expect([log.termAt(3), log.termAt(6)]).toEqual([null, 2]);
      expect(await log.repair(truth.entries.slice(3, 5))).toMatchObject({
        lastIndex: 0,
        damage: { holes: [{ from: 1, to: 3, anchor: { index: 4, term: 2 } }], end: { index: 9, term: 3 } },
      });
      const repaired = await log.repair(truth.entries.slice(2, 3));
      expect(repaired).toEqual({
        hardState: truth.hardState,
        floor: truth.floor,
        lastIndex: 9,
        runs: [
          { term: 1, firstIndex: 1 },
          { term: 2, firstIndex: 4 },
          { term: 3, firstIndex: 9 },
        ],
        configurations: [truth.entries[3]],
        damage: null,
      });
      expect(await contentOf(log, 1, 9)).toEqual(truth.entries);
      await truth.write(log, { entries: [command(10, 3)] });
      await truth.write(log, { entries: [], floor: { index: 3, term: 1, configuration } });
      await truth.write(log, { ...hardStateWithTerm(4), cutFrom: 10, entries: [command(10, 4)] });
      expect(await contentOf(log, 4, 10)).toEqual(truth.entries.slice(3));
    }, powerLoss);
    expect((await fixture.opened()).outcome).toBe('exact');
    // A repair block has a high number but low indexes. Compaction must keep it while its entries are live.
    for (const index of [4, 5, 8, 10]) {
      await fixture.withLog((log) =>
        truth.write(log, {
          entries: [],
          floor: { index, term: truth.entries[index - 1]?.term ?? 0, configuration },
        }),
      );
      expect((await fixture.opened()).outcome).toBe('exact');
    }
  });

  it('keeps every acknowledged repair of lost entries, wherever a crash interrupts the repairs', async () => {
    const stops = await crashAtEveryEvent(async (events) => {
      const fixture = await Fixture.written(backend);
      const { truth, machine } = fixture;
      machine.damageBlock(textOf(7, 2), 'zeroed');
      machine.damageBlock(textOf(3, 1), 'removed');
      let left = 3;
      const ended = await fixture.withLog(
        async (log) => {
          let recovered: RecoveredLog | null = log.recovered;
          while (recovered !== null && recovered.damage !== null) {
            recovered = await log.repair(truth.pieceOf(recovered.damage.holes, 1));
            left -= 1;
          }
        },
        { power: true, events },
      );
      await fixture.withLog(async (log) => {
        const outcome = await truth.outcomeOf(log, `after ${events} events`);
        const holes = log.recovered.damage?.holes ?? [];
        const missingCount = holes.reduce((sum, { from, to }) => sum + to - from + 1, 0);
        expect(missingCount, `after ${events} events`).toBeLessThanOrEqual(left);
        if (outcome !== 'exact') await truth.repair(log, 5);
      });
      expect((await fixture.opened()).outcome, `after ${events} events`).toBe('exact');
      return ended;
    });
    expect(stops).toBeGreaterThan(20);
  });

  it('can be overwritten from its first lost entry on, but only after the hard state durably records the loss', async () => {
    const outcomes = new Map<string, number>();
    await crashAtEveryEvent(async (events) => {
      const fixture = await Fixture.written(backend);
      const { truth, machine } = fixture;
      machine.damageBlock(textOf(6, 2), 'flipped');
      const overwrite = [command(6, 4), command(7, 4)];
      const ended = await fixture.withLog(
        async (log) => {
          const write = (change: Change): Promise<void> =>
            log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...change });
          const missingRecorded = write(missing);
          const hardState = { ...missing.hardState, term: 4, votedFor: null };
          await Promise.all([missingRecorded, write({ hardState, entries: overwrite })]);
        },
        { power: true, events },
      );
      const { recovered, entries } = await fixture.opened();
      const { damage, hardState } = recovered;
      if (damage === null) {
        expect(entries).toEqual([...truth.entries.slice(0, 5), ...overwrite]);
        expect(hardState.missing).toEqual({ term: 3, index: 9 });
      } else {
        expect(entries).toEqual(truth.entries.slice(0, 5));
        expect(damage.holes).toEqual([{ from: 6, to: 6, anchor: { index: 6, term: 2 } }]);
      }
      const outcome = `${damage === null ? 'overwritten' : 'hole'}, ${hardState.missing === undefined ? 'not ' : ''}recorded`;
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
      return ended;
    });
    expect([...outcomes.keys()].sort()).toEqual([
      'hole, not recorded',
      'hole, recorded',
      'overwritten, recorded',
    ]);
  });

  it.each(damageKinds)(
    'whose last block is damaged (%s) reports its last entries as lost until a hard state that records the loss is durable',
    async (how) => {
      const outcomes = new Set<string>();
      await crashAtEveryEvent(async (events) => {
        const fixture = await Fixture.written(backend);
        const { machine } = fixture;
        machine.damageBlock(textOf(9, 3), how);
        const before = machine.logs();
        const first = await fixture.opened();
        expect(first.outcome).toBe('tail-lost');
        // The previous block is intact, so the entry that the lost block overwrote reappears.
        expect(first.recovered).toMatchObject({ lastIndex: 9, damage: { holes: [], end: null } });
        expect(machine.logs()).toEqual(before);
        const ended = await fixture.withLog(
          async (log) => {
            expect(await log.repair([command(9, 3)])).toBeNull();
            expect(machine.logs()).toEqual(before);
            await log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...missingTail });
          },
          { power: true, events },
        );
        const { recovered } = await fixture.opened();
        expect(recovered.lastIndex).toBe(9);
        if (recovered.damage === null) expect(recovered.hardState).toEqual(missingTail.hardState);
        else expect(recovered.damage.end).toBeNull();
        outcomes.add(`${recovered.damage === null}, ${recovered.hardState.missing !== undefined}`);
        if (ended) expect(recovered.damage).toBeNull();
        return ended;
      });
      expect([...outcomes].sort()).toEqual(['false, false', 'false, true', 'true, true']);
    },
  );

  it('that has lost entries both in the middle and at the end is cut off before the first lost entry, and the intact entries after that never reappear', async () => {
    const fixture = await Fixture.written(backend);
    const { truth, machine } = fixture;
    machine.damageBlock(textOf(6, 2), 'flipped');
    machine.damageBlock(textOf(9, 3), 'flipped');
    const { recovered } = await fixture.opened();
    expect(recovered).toMatchObject({ lastIndex: 5, damage: { holes: [], end: null } });
    await fixture.withLog(async (log) => {
      await log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...missingTail });
      expect(log.termAt(7)).toBeNull();
    }, powerLoss);
    const after = await fixture.opened();
    expect(after.recovered).toMatchObject({ lastIndex: 5, damage: null, hardState: missingTail.hardState });
    expect(after.entries).toEqual(truth.entries.slice(0, 5));
  });

  it.each([
    ['ends before the end of the hole', [command(7, 2)], /a repair ends at entry 7; the hole is from 7 to 8/],
    ['begins before the hole', [6, 7, 8].map((i) => command(i, 2)), /a repair begins at entry 6/],
    [
      'has a gap',
      [command(7, 2), command(6, 2), command(8, 2)],
      /entry 6 was submitted where entry 8 was expected/,
    ],
    ['has decreasing terms', [command(7, 3), command(8, 2)], /entry 8 of term 2 follows an entry of term 3/],
    [
      'has a lower term than the entry before the hole',
      [command(7, 1), command(8, 1)],
      /entry 7 of term 1 follows/,
    ],
    [
      'has a higher term than the entry after the hole',
      [command(8, 4)],
      /entry 8 is of term 4, but entry 9 is of term 3/,
    ],
  ])(
    'fails without writing anything on an invalid repair of lost entries: one that %s',
    async (_what, entries, why) => {
      const fixture = await Fixture.written(backend);
      fixture.machine.damageBlock(textOf(8, 2), 'zeroed');
      const before = fixture.machine.logs();
      await fixture.withLog(async (log) => {
        await expect(log.repair(entries)).rejects.toThrow(why);
        await expect(
          log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...missing }),
        ).rejects.toThrow(why);
      });
      expect(fixture.machine.logs()).toEqual(before);
      expect((await fixture.opened()).outcome).toBe('holes');
    },
  );

  it('rejects writes while damaged unless the hard state records the missing entries', async () => {
    for (const [text, change] of [
      [textOf(8, 2), { entries: [command(7, 3)] }],
      [textOf(8, 2), hardStateWithTerm(4)],
      [textOf(9, 3), hardStateWithTerm(4)],
    ] as const) {
      const fixture = await Fixture.written(backend);
      fixture.machine.damageBlock(text, 'flipped');
      const before = fixture.machine.logs();
      await fixture.withLog(async (log) => {
        const write = log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...change });
        await expect(write).rejects.toThrow(/needs a hard state that records the missing entries/);
      });
      expect(fixture.machine.logs()).toEqual(before);
    }
  });

  it('applies repairs and writes in call order, and ignores a repair once a write has overwritten the lost range', async () => {
    const fixture = await Fixture.written(backend);
    fixture.machine.damageBlock(textOf(8, 2), 'flipped');
    const writeId = { boot: 2, sequence: 1 };
    await fixture.withLog(async (log) => {
      const first = log.repair([command(8, 2)]);
      const missingRecorded = log.write({ writeId, entries: [], ...missing });
      const overwrite = log.write({ writeId, cutFrom: 7, entries: [command(7, 3)] });
      const second = log.repair([command(7, 2)]);
      expect(await first).toMatchObject({ lastIndex: 6, damage: { holes: [{ from: 7, to: 7 }] } });
      await missingRecorded;
      await overwrite;
      expect(await second).toBeNull();
      expect([7, 8, 9].map((index) => log.termAt(index))).toEqual([3, null, null]);
      await log.write({ writeId, entries: [command(8, 3)] });
    }, powerLoss);
    const { recovered } = await fixture.opened();
    expect(recovered).toMatchObject({ lastIndex: 8, damage: null, hardState: missing.hardState });
  });

  it('still reports lost entries after compaction to a point before them, and is emptied by compaction into or beyond them', async () => {
    for (const [index, term, left] of [
      [5, 2, 'hole'],
      [2, 1, 'hole'],
      [7, 2, 'nothing'],
      [9, 3, 'nothing'],
      [20, 3, 'nothing'],
    ] as const) {
      const fixture = await Fixture.written(backend);
      fixture.machine.damageBlock(textOf(6, 2), 'flipped');
      const floor = { index, term, configuration };
      await fixture.withLog(async (log) => {
        await log.write({ writeId: { boot: 2, sequence: 1 }, entries: [], ...missing });
        await log.write({ writeId: { boot: 2, sequence: 2 }, entries: [], floor });
        expect(log.termAt(9)).toBe(left === 'hole' || index === 9 ? 3 : null);
      }, powerLoss);
      const { recovered } = await fixture.opened();
      expect(recovered.floor).toEqual(floor);
      const holes = [{ from: 6, to: 6, anchor: { index: 6, term: 2 } }];
      if (left === 'hole') expect(recovered).toMatchObject({ lastIndex: 5, damage: { holes } });
      else expect(recovered).toMatchObject({ lastIndex: index, runs: [], damage: null });
      if (left !== 'hole') continue;
      await fixture.withLog(async (log) => {
        expect(await log.repair([command(6, 2)])).toMatchObject({ lastIndex: 9, damage: null });
      }, powerLoss);
      expect((await fixture.opened()).recovered).toMatchObject({ lastIndex: 9, floor, damage: null });
    }
  });
});

describe('a block that is damaged while its log is open', () => {
  it('fails the storage (files backend) when it is read, and its entries are reported as lost at the next open', async () => {
    const fixture = await Fixture.written('files');
    await fixture.withLog(async (log) => {
      fixture.machine.flipBitInFile(textOf(6, 2));
      await expect(log.read({ from: 6, to: 6, bytesMax: 1 })).rejects.toMatchObject({
        code: 'KONTIKI_STORAGE_FAILED',
      });
    });
    expect((await fixture.opened()).outcome).toBe('holes');
  });

  it('fails the storage (files backend) when `openLog` reads a configuration entry from it', async () => {
    const fixture = await Fixture.written('files');
    await fixture.machine.runProcess(
      async (storage) => {
        const instance = await storage.open({ id: 'n1' });
        fixture.machine.flipBitInFile('00000000000000ff');
        await expect(instance.openLog('orders')).rejects.toMatchObject({
          code: 'KONTIKI_STORAGE_FAILED',
          message: expect.stringContaining('the block checksum does not match'),
        });
        await expect(instance.openLog('others')).rejects.toMatchObject({ code: 'KONTIKI_STORAGE_FAILED' });
      },
      { power: false },
    );
    const { recovered, outcome } = await fixture.opened();
    expect({ outcome, configurations: recovered.configurations }).toEqual({
      outcome: 'holes',
      configurations: [],
    });
  });

  it('fails the storage (level backend) when it is found missing, and its entries are reported as lost at the next open', async () => {
    const fixture = await Fixture.written('level');
    await fixture.machine.runProcess(
      async (_storage, _disk, platform) => {
        const databases: Database[] = [];
        const openDatabase = (directory: string): Database => {
          const database = platform.openDatabase(directory);
          databases.push(database);
          return database;
        };
        const storage = fileStorage({
          directory: '/data',
          backend: 'level',
          platform: { ...platform, openDatabase },
        });
        const log = await (await storage.open({ id: 'n1' })).openLog('orders');
        for await (const [key, value] of databases[0]?.iterator() ?? []) {
          if (Buffer.from(value).includes(textOf(6, 2))) await databases[0]?.del(key);
        }
        await expect(log.read({ from: 6, to: 6, bytesMax: 1 })).rejects.toMatchObject({
          code: 'KONTIKI_STORAGE_FAILED',
        });
      },
      { power: false },
    );
    expect((await fixture.opened()).outcome).toBe('holes');
  });
});
