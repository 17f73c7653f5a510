import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type { LogStorage } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { crashAtEveryEvent, Machine } from '../machine.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';

const SEGMENT_BYTES = 16 * 1024;
const configuration: Configuration = configurationOf([]);

const command = (index: number, length: number): Entry =>
  commandEntry(index, 1, Buffer.alloc(length, `${index} `));

/** Appends to one log and tracks its last index. */
class Writer {
  log: LogStorage;
  #last: number;
  #sequence = 0;

  constructor(log: LogStorage) {
    this.log = log;
    this.#last = log.recovered.lastIndex;
  }

  get last(): number {
    return this.#last;
  }

  async append(length: number): Promise<void> {
    this.#last += 1;
    const hardState = { term: 1, votedFor: null };
    await this.#write({ ...(this.#last === 1 ? { hardState } : {}), entries: [command(this.#last, length)] });
  }

  /** Compacts the whole log, as after a snapshot of all entries. */
  compact(): Promise<void> {
    return this.#write({ entries: [], floor: { index: this.#last, term: 1, configuration } });
  }

  /** Fills several segment files with entries, then compacts them all away. */
  async fill(bytes = 4 * SEGMENT_BYTES): Promise<void> {
    for (let written = 0; written < bytes; written += 1000) await this.append(1000);
    await this.compact();
  }

  async #write(request: Omit<Parameters<LogStorage['write']>[0], 'writeId'>): Promise<void> {
    this.#sequence += 1;
    await this.log.write({ writeId: { boot: 1, sequence: this.#sequence }, ...request });
  }
}

async function read(log: LogStorage): Promise<Entry[]> {
  const { lastIndex, floor } = log.recovered;
  return log.read({ from: floor.index + 1, to: lastIndex, bytesMax: 1e9 });
}

const filesOn = (disk: MemoryDisk): number =>
  [...disk.files.keys()].filter((path) => path.endsWith('.blocks')).length;
const writtenTo = (disk: MemoryDisk): number =>
  [...disk.files].reduce((sum, [path, bytes]) => (path.endsWith('.blocks') ? sum + bytes.length : sum), 0);

describe('rarely written logs that share segment files with a busy log', () => {
  it('prevent the deletion of only a few old segment files, and lose none of their entries', async () => {
    const disk = new MemoryDisk();
    const rare = ['r1', 'r2', 'r3', 'r4', 'r5'];
    const fileCounts: number[] = [];
    for (let run = 1; run <= 3; run += 1) {
      const instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({
        id: 'n1',
        isShared: true,
      });
      const busy = new Writer(await instance.openLog('busy'));
      const writers = await Promise.all(rare.map(async (group) => new Writer(await instance.openLog(group))));
      for (const { log, last } of writers) {
        expect(last).toBe(10 * (run - 1));
        if (last > 0)
          expect(await read(log)).toEqual(Array.from({ length: last }, (_, i) => command(i + 1, 10)));
      }
      for (let round = 1; round <= 10; round += 1) {
        for (const writer of writers) await writer.append(10);
        await busy.fill();
        fileCounts.push(filesOn(disk));
      }
      await instance.close();
    }
    // Without reclamation, each of the thirty rounds would have pinned a segment file.
    expect(Math.max(...fileCounts)).toBeLessThan(13);
  });

  it('can be read and reopened while their entries are being moved to newer files', async () => {
    const disk = new MemoryDisk();
    const instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({
      id: 'n1',
      isShared: true,
    });
    const busy = new Writer(await instance.openLog('busy'));
    const rare = new Writer(await instance.openLog('rare'));
    const expected: Entry[] = [];
    for (let round = 1; round <= 12; round += 1) {
      await rare.append(10);
      expected.push(command(round, 10));
      const filling = busy.fill();
      let isFilling = true;
      filling.finally(() => {
        isFilling = false;
      });
      while (isFilling) expect(await rare.log.read({ from: 1, to: round, bytesMax: 1e9 })).toEqual(expected);
      if (round % 3 > 0) continue;
      await instance.closeLog?.('rare');
      // The entries of a closed log are moved too.
      if (round === 6) await busy.fill();
      rare.log = await instance.openLog('rare');
      expect(rare.log.recovered).toMatchObject({ lastIndex: round, damage: null });
    }
    await instance.close();
    expect(filesOn(disk)).toBeLessThan(5);
  });

  it('keep their compaction points, votes and truncations when their entries are moved to newer files', async () => {
    const disk = new MemoryDisk();
    let instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({ id: 'n1' });
    const busy = new Writer(await instance.openLog('busy'));
    const compacted = new Writer(await instance.openLog('floored'));
    for (let index = 1; index <= 5; index += 1) await compacted.append(10);
    await compacted.log.write({
      writeId: { boot: 1, sequence: 99 },
      entries: [],
      floor: { index: 3, term: 1, configuration },
    });
    const cut = await instance.openLog('cut');
    const write = (request: object): Promise<void> =>
      cut.write({ writeId: { boot: 1, sequence: 1 }, entries: [], ...request });
    await write({ hardState: { term: 1, votedFor: null }, entries: [1, 2, 3].map((i) => command(i, 10)) });
    const replaced = { ...command(2, 10), term: 2 };
    const votedFor = { id: 'n2', incarnation: '0123456789abcdef' };
    await write({ hardState: { term: 2, votedFor }, cutFrom: 2, entries: [replaced] });
    // This log has no entries left, only its hard state.
    const empty = new Writer(await instance.openLog('empty'));
    await empty.append(10);
    await empty.compact();
    await instance.close();

    instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({ id: 'n1' });
    for (const group of ['floored', 'cut', 'empty']) await instance.openLog(group);
    busy.log = await instance.openLog('busy');
    await busy.fill();
    await busy.fill();
    await instance.close();
    expect(filesOn(disk)).toBeLessThan(3);

    instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({ id: 'n1' });
    const reopened = await instance.openLog('floored');
    expect(reopened.recovered).toMatchObject({ floor: { index: 3, term: 1 }, lastIndex: 5 });
    expect(await read(reopened)).toEqual([command(4, 10), command(5, 10)]);
    const { recovered, ...found } = await instance.openLog('cut').then(async (log) => ({
      recovered: log.recovered,
      entries: await read(log),
    }));
    expect(recovered).toMatchObject({ hardState: { term: 2, votedFor }, damage: null });
    expect(found.entries).toEqual([command(1, 10), replaced]);
    expect((await instance.openLog('empty')).recovered).toMatchObject({ floor: { index: 1 }, lastIndex: 1 });
    await instance.close();
  });
});

it('no blocks are rewritten to free old segment files when those files hold only one log', async () => {
  const disk = new MemoryDisk();
  const instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({ id: 'n1' });
  const log = new Writer(await instance.openLog('a'));
  let blocks = 0;
  for (let round = 0; round < 5; round += 1) {
    await log.fill();
    for (let index = 0; index < 3; index += 1) await log.append(10);
    blocks += Math.ceil((4 * SEGMENT_BYTES) / 1000) + 3;
  }
  await instance.close();
  expect(instance.stats().blocks).toBe(blocks);
  expect(writtenTo(disk)).toBeLessThan(2 * SEGMENT_BYTES);
});

describe('a crash while live entries are being moved out of old segment files', () => {
  it('loses no acknowledged entry', async () => {
    const seen = new Set<number>();
    const stops = await crashAtEveryEvent(async (fifth) => {
      const events = 5 * fifth;
      const machine = new Machine({ seed: 2000 + events, backend: 'files' });
      const power = events % 3 > 0;
      const acknowledged = new Map([
        ['r1', 4],
        ['r2', 4],
      ]);
      // The busy log fills several files, and the other two write one entry each in between.
      await machine.runProcess(
        async (storage) => {
          const instance = await storage.open({ id: 'n1' });
          const busy = new Writer(await instance.openLog('busy'));
          const writers = [
            new Writer(await instance.openLog('r1')),
            new Writer(await instance.openLog('r2')),
          ];
          for (let round = 0; round < 4; round += 1) {
            for (const writer of writers) await writer.append(10);
            for (let index = 0; index < 4; index += 1) await busy.append(1500);
          }
          await instance.close();
        },
        { power },
      );
      const ended = await machine.runProcess(
        async (storage) => {
          const instance = await storage.open({ id: 'n1' });
          const writers = ['r1', 'r2'].map(
            async (group) => [group, new Writer(await instance.openLog(group))] as const,
          );
          const [first, second] = await Promise.all(writers);
          const busy = new Writer(await instance.openLog('busy'));
          await busy.compact();
          for (const one of [first, second, first]) {
            if (one === undefined) continue;
            const [group, writer] = one;
            await writer.append(10);
            acknowledged.set(group, writer.last);
          }
          // After these rounds of small writes, the other logs' entries have been moved.
          await busy.append(10);
          await instance.close();
        },
        { events, power },
      );
      for (const secondStop of [events % 50, Number.POSITIVE_INFINITY]) {
        await machine.runProcess(
          async (storage, disk) => {
            const instance = await storage.open({ id: 'n1' });
            for (const [group, last] of acknowledged) {
              const log = await instance.openLog(group);
              const { damage, lastIndex } = log.recovered;
              if (damage !== null) throw new Error(damage.report);
              if (lastIndex < last)
                throw new Error(`${group} has ${lastIndex} entries, but ${last} were acknowledged`);
              expect(await read(log)).toEqual(
                Array.from({ length: lastIndex }, (_, i) => command(i + 1, 10)),
              );
            }
            seen.add((await disk.list('/data/shard-0')).filter((name) => name.endsWith('.blocks')).length);
          },
          { events: secondStop, power },
        );
      }
      return ended;
    });
    expect(stops).toBeGreaterThan(10);
    // The crashes must have left different numbers of old files behind.
    expect(seen.size).toBeGreaterThan(2);
  });
});
