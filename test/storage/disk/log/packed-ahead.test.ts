import { describe, expect, it } from 'vitest';
import { crc32 } from '../../../../src/platform/bytes/checksum.ts';
import type { DiskFile } from '../../../../src/platform/disk.ts';
import { nodeWork } from '../../../../src/platform/system/node-work.ts';
import type { Compressor } from '../../../../src/platform/work.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { LogStorage, StorageInstance, WriteRequest } from '../../../../src/storage/contract.ts';
import { SegmentBytes } from '../../../../src/storage/disk/backends/segment-bytes.ts';
import { scanSegment } from '../../../../src/storage/disk/backends/segment-scan.ts';
import { nodeStoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import { StorageFailed } from '../../../../src/storage/errors.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { firstWrite } from '../../../support/entries.ts';
import { MemoryDisk } from '../memory-disk.ts';

const SEGMENT = '/data/shard-0/000000000001.blocks';
/** A write of this size fills a batch, so that no other write can join it. */
const FULL = 300 * 1024;

/** A disk whose segment syncs block, while `holds` is set, until the test releases or fails each one. */
class GatedDisk extends MemoryDisk {
  holds = false;
  readonly #held: { release: () => void; fail: (error: Error) => void }[] = [];

  override async open(path: string, options: Parameters<MemoryDisk['open']>[1] = {}): Promise<DiskFile> {
    const file = await super.open(path, options);
    if (path !== SEGMENT) return file;
    return {
      ...file,
      sync: async () => {
        if (this.holds) await new Promise<void>((release, fail) => this.#held.push({ release, fail }));
        await file.sync();
      },
    };
  }

  get heldSyncs(): number {
    return this.#held.length;
  }

  release(): void {
    this.#held.shift()?.release();
  }

  fail(): void {
    this.#held.shift()?.fail(Object.assign(new Error('EIO: sync'), { code: 'EIO' }));
  }

  sizeOf(path: string): number {
    return this.files.get(path)?.length ?? 0;
  }
}

/** Real gzip that records the length of each input. */
class RecordingGzip implements Compressor {
  readonly #gzip = nodeWork().gzip;
  readonly lengths: number[] = [];
  failsAt = Number.POSITIVE_INFINITY;
  /** Returns a promise for which the compression of this input waits. */
  gate: (length: number) => Promise<void> | undefined = () => undefined;

  async compress(data: Uint8Array): Promise<Uint8Array> {
    this.lengths.push(data.length);
    if (this.lengths.length === this.failsAt) throw new Error('no memory');
    await this.gate(data.length);
    return this.#gzip.compress(data);
  }

  decompress(data: Uint8Array, length: number): Promise<Uint8Array> {
    return this.#gzip.decompress(data, length);
  }
}

class Fixture {
  readonly disk = new GatedDisk();
  readonly gzip = new RecordingGzip();
  readonly outcomes: string[] = [];
  #instance: StorageInstance | null = null;
  #log: LogStorage | null = null;
  #sequence = 0;

  static async begin(): Promise<Fixture> {
    const fixture = new Fixture();
    await fixture.open();
    await fixture.log.write(firstWrite(1));
    // The first append creates the segment file.
    await fixture.write('first', { entries: commands(1, 1) });
    fixture.outcomes.length = 0;
    fixture.gzip.lengths.length = 0;
    fixture.disk.holds = true;
    return fixture;
  }

  async open(): Promise<LogStorage> {
    const platform = {
      ...nodeStoragePlatform(),
      disk: this.disk,
      work: { gzip: this.gzip, zstd: this.gzip },
    };
    this.#instance = await fileStorage({ directory: '/data', codec: 'gzip', platform }).open({ id: 'n1' });
    this.#log = await this.#instance.openLog('a');
    return this.#log;
  }

  get instance(): StorageInstance {
    if (this.#instance === null) throw new Error('not open');
    return this.#instance;
  }

  get log(): LogStorage {
    if (this.#log === null) throw new Error('not open');
    return this.#log;
  }

  write(name: string, request: Omit<WriteRequest, 'writeId'>): Promise<unknown> {
    this.#sequence += 1;
    return this.log.write({ writeId: { boot: 1, sequence: this.#sequence }, ...request }).then(
      () => this.outcomes.push(`${name} durable`),
      (error: unknown) => this.outcomes.push(`${name} ${error instanceof StorageFailed ? 'failed' : error}`),
    );
  }

  /** Waits until a commit is blocked in its sync. */
  async held(): Promise<void> {
    while (this.disk.heldSyncs === 0) await new Promise(setImmediate);
  }

  /** Returns the headers of the stored blocks, in the order in which they were written. */
  async headers(): Promise<{ number: number; durableNumber: number; codec: string; entryCount: number }[]> {
    const seed = crc32(Buffer.from(this.instance.identity.incarnation, 'latin1'));
    const file = await this.disk.open(SEGMENT);
    const { blocks } = await scanSegment(await SegmentBytes.open(file, await file.size()), seed);
    return [...blocks].flatMap((block) => {
      if (!block.intact) return [];
      const { number, durableNumber, codec, entryCount } = block.header;
      return [{ number, durableNumber, codec, entryCount }];
    });
  }

  async end(): Promise<void> {
    this.disk.holds = false;
    await this.instance.close();
  }
}

function commands(from: number, count: number, bytes = 100, term = 1): Entry[] {
  return Array.from({ length: count }, (_, i) => {
    const payload = Buffer.alloc(bytes, `command ${from + i} of many like it. `);
    return { kind: 'command', index: from + i, term, payload };
  });
}

describe('a batch of log writes that has reached its size limit', () => {
  it('is compressed while the previous batch syncs, but written only afterwards', async () => {
    const fixture = await Fixture.begin();
    const writes = [fixture.write('small', { entries: commands(2, 1) })];
    await fixture.held();
    const size = fixture.disk.sizeOf(SEGMENT);
    writes.push(fixture.write('full', { entries: commands(3, 1, FULL) }));
    expect(fixture.gzip.lengths).toEqual([FULL + 5]);
    // Allow enough time for the batch to be compressed, and for a premature write to show.
    for (let turn = 0; turn < 50; turn += 1) await new Promise(setImmediate);
    expect(fixture.disk.sizeOf(SEGMENT)).toBe(size);
    expect(fixture.outcomes).toEqual([]);
    fixture.disk.release();
    await fixture.held();
    fixture.disk.release();
    await Promise.all(writes);
    expect(fixture.outcomes).toEqual(['small durable', 'full durable']);
    // The block was compressed before the previous one was durable, but its header was written afterwards.
    expect((await fixture.headers()).slice(-2)).toEqual([
      { number: 2, durableNumber: 1, codec: 'none', entryCount: 1 },
      { number: 3, durableNumber: 2, codec: 'gzip', entryCount: 1 },
    ]);
    await fixture.end();
  });

  it('is compressed in advance only if it is among the next two batches to be written', async () => {
    const fixture = await Fixture.begin();
    const writes = [fixture.write('small', { entries: commands(2, 1) })];
    await fixture.held();
    for (let i = 0; i < 4; i += 1) {
      writes.push(fixture.write(`full ${i}`, { entries: commands(3 + i, 1, FULL) }));
    }
    expect(fixture.gzip.lengths).toHaveLength(2);
    expect(fixture.instance.stats().pendingWrites).toBe(5);
    fixture.disk.release();
    await fixture.held();
    expect(fixture.gzip.lengths).toHaveLength(3);
    fixture.disk.holds = false;
    fixture.disk.release();
    await Promise.all(writes);
    expect(fixture.gzip.lengths).toHaveLength(4);
    expect(fixture.outcomes).toEqual(
      ['small', 'full 0', 'full 1', 'full 2', 'full 3'].map((n) => `${n} durable`),
    );
    await fixture.end();
  });

  it('is rejected and never written if writing the previous batch fails', async () => {
    const fixture = await Fixture.begin();
    const writes = [fixture.write('small', { entries: commands(2, 1) })];
    await fixture.held();
    const size = fixture.disk.sizeOf(SEGMENT);
    writes.push(
      fixture.write('full', { entries: commands(3, 1, FULL) }),
      fixture.write('cut', { cutFrom: 3, entries: commands(3, 2) }),
      fixture.write('last', { entries: commands(5, 1) }),
    );
    fixture.disk.fail();
    await Promise.all(writes);
    expect([...fixture.outcomes].sort()).toEqual([
      'cut failed',
      'full failed',
      'last failed',
      'small failed',
    ]);
    expect(fixture.instance.stats().pendingWrites).toBe(0);
    await fixture.end();
    expect(fixture.disk.sizeOf(SEGMENT)).toBe(size);
    const log = await fixture.open();
    expect(log.recovered.lastIndex).toBe(2);
    await fixture.end();
  });

  it('makes the storage unusable if compressing it throws, while the batch before it is still acknowledged', async () => {
    const fixture = await Fixture.begin();
    fixture.gzip.failsAt = 1;
    const writes = [fixture.write('small', { entries: commands(2, 1) })];
    await fixture.held();
    writes.push(
      fixture.write('full', { entries: commands(3, 1, FULL) }),
      fixture.write('last', { entries: commands(4, 1) }),
    );
    fixture.disk.release();
    await Promise.all(writes);
    expect([...fixture.outcomes].sort()).toEqual(['full failed', 'last failed', 'small durable']);
    await expect(fixture.log.write({ writeId: { boot: 1, sequence: 9 }, entries: [] })).rejects.toThrow(
      /no memory/,
    );
    await fixture.end();
  });
});

describe('a batch of log writes that is below its size limit', () => {
  it('collects all writes that arrive while the previous batch syncs', async () => {
    const fixture = await Fixture.begin();
    const writes = [fixture.write('first', { entries: commands(2, 1) })];
    await fixture.held();
    for (let i = 0; i < 20; i += 1) writes.push(fixture.write('more', { entries: commands(3 + i, 1) }));
    expect(fixture.gzip.lengths).toEqual([]);
    fixture.disk.holds = false;
    fixture.disk.release();
    await Promise.all(writes);
    expect(fixture.gzip.lengths).toEqual([20 * 105]);
    expect((await fixture.headers()).at(-1)).toMatchObject({ number: 3, entryCount: 20, codec: 'gzip' });
    await fixture.end();
  });
});

describe('a hard state, a truncation and a compaction point queued among write batches that are compressed in advance', () => {
  it('reach the disk in submission order', async () => {
    const fixture = await Fixture.begin();
    const hardStateFile = (): string =>
      fixture.disk.files.get('/data/hard-state-1')?.toString('latin1') ?? '';
    const before = hardStateFile();
    const hardState = { term: 2, votedFor: null };
    const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };
    const writes = [fixture.write('entries', { entries: commands(2, 5, 2000) })];
    await fixture.held();
    writes.push(
      fixture.write('hard state', { hardState, cutFrom: 4, entries: commands(4, 1, FULL, 2) }),
      fixture.write('cut', { cutFrom: 3, entries: commands(3, 2, 2000, 2) }),
      fixture.write('floor', { entries: [], floor: { index: 3, term: 2, configuration } }),
      fixture.write('entry', { entries: commands(5, 1, 2000, 2) }),
    );
    for (let turn = 0; turn < 50; turn += 1) await new Promise(setImmediate);
    // Neither the hard state nor the compaction point may reach the disk before the earlier writes.
    expect(hardStateFile()).toBe(before);
    expect(fixture.disk.files.has('/data/floor-a')).toBe(false);
    fixture.disk.release();
    await fixture.held();
    expect(hardStateFile()).not.toBe(before);
    expect(fixture.disk.files.has('/data/floor-a')).toBe(false);
    fixture.disk.holds = false;
    fixture.disk.release();
    await Promise.all(writes);
    expect(fixture.outcomes).toEqual(
      ['entries', 'hard state', 'cut', 'floor', 'entry'].map((name) => `${name} durable`),
    );
    expect((await fixture.headers()).slice(-4)).toMatchObject([
      { number: 2, durableNumber: 1, entryCount: 5 },
      { number: 3, durableNumber: 2, entryCount: 1 },
      { number: 4, durableNumber: 3, entryCount: 2 },
      { number: 5, durableNumber: 4, entryCount: 1 },
    ]);
    await fixture.end();
    const log = await fixture.open();
    expect(log.recovered).toMatchObject({ hardState, lastIndex: 5, floor: { index: 3, term: 2 } });
    expect(await log.read({ from: 4, to: 5, bytesMax: 1e9 })).toEqual([
      ...commands(4, 1, 2000, 2),
      ...commands(5, 1, 2000, 2),
    ]);
    await fixture.end();
  });
});

describe('a batch with the writes of several groups', () => {
  it.each([0, 1, 2])(
    'waits for the compression of each, also if that of group %i ends last',
    async (slow) => {
      const fixture = await Fixture.begin();
      fixture.disk.holds = false;
      const logs = [fixture.log, await fixture.instance.openLog('b'), await fixture.instance.openLog('c')];
      for (const log of logs.slice(1)) await log.write({ ...firstWrite(1), entries: commands(1, 1) });
      let release = (): void => {};
      const gate = new Promise<void>((resolve) => {
        release = resolve;
      });
      // Only the gated body is large enough to be compressed, so the others are ready within a few microtasks.
      fixture.gzip.gate = () => gate;
      const entries = logs.map((_, at) => commands(2, 1, at === slow ? 2000 : 100));
      const writes = logs.map((log, at) =>
        log.write({ writeId: { boot: 1, sequence: 9 }, entries: entries[at] }),
      );
      const written = Promise.all(writes);
      await new Promise(setImmediate);
      expect(fixture.gzip.lengths).toEqual([2005]);
      expect(fixture.instance.stats().pendingWrites).toBe(3);
      release();
      await written;
      expect(await Promise.all(logs.map((log) => log.read({ from: 2, to: 2, bytesMax: 1e9 })))).toEqual(
        entries,
      );
      await fixture.end();
    },
  );
});
