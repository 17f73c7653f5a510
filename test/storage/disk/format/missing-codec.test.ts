import { describe, expect, it } from 'vitest';
import { nodeWork } from '../../../../src/platform/system/node-work.ts';
import type { Work } from '../../../../src/platform/work.ts';
import { refuseMissingCodec } from '../../../../src/storage/disk/refusals.ts';
import { StorageRefused } from '../../../../src/storage/errors.ts';
import { fileStorage, type Storage, type StoragePlatform } from '../../../../src/storage/index.ts';
import { type BackendName, Machine } from '../machine.ts';

const ENTRIES = 6;
const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };

function storageWith(platform: StoragePlatform, backend: BackendName, codec: 'none' | 'zstd'): Storage {
  return fileStorage({ directory: '/data', backend, codec, segmentBytes: 4096, platform });
}

const withoutZstd = (platform: StoragePlatform): StoragePlatform => {
  const work: Work = { gzip: platform.work.gzip, zstd: null };
  return { ...platform, work };
};

async function fill(storage: Storage, from: number): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('a');
  const writeId = { boot: 1, sequence: 1 };
  if (from === 1) await log.write({ writeId, hardState: { term: 1, votedFor: null }, entries: [] });
  for (let index = from; index < from + ENTRIES; index += 1) {
    const payload = Buffer.alloc(5000, index);
    await log.write({ writeId, entries: [{ kind: 'command', index, term: 1, payload }] });
  }
  await instance.close();
}

describe.each(['files', 'level'] as const)('a log of the %s backend compressed with zstd', (backend) => {
  it('is refused without changes on a platform without zstd, with a message naming the required Node versions', async () => {
    const machine = new Machine({ seed: 1, backend });
    await machine.runProcess((_, __, platform) => fill(storageWith(platform, backend, 'zstd'), 1), {
      power: false,
    });
    for (let time = 0; time < 2; time += 1) {
      await machine.runProcess(
        async (_, __, platform) => {
          const opening = storageWith(withoutZstd(platform), backend, 'none').open({ id: 'n1' });
          const error = await opening.catch((refusal: unknown) => refusal);
          expect(error).toBeInstanceOf(StorageRefused);
          expect(error).toMatchObject({
            reason: 'missing-codec',
            message:
              `/data: ${ENTRIES} blocks of group a, from block 1 on, are compressed with zstd, which this Node ` +
              'does not have. Open it with Node 22.15, 23.8, or 24 and later.',
          });
        },
        { power: true },
      );
    }
    await machine.runProcess(
      async (_, __, platform) => {
        const instance = await storageWith(platform, backend, 'none').open({ id: 'n1' });
        expect(instance.identity.boot).toBe(2);
        const log = await instance.openLog('a');
        expect(await log.read({ from: 1, to: ENTRIES, bytesMax: 1e9 })).toHaveLength(ENTRIES);
        await instance.close();
      },
      { power: false },
    );
  });

  it('opens on a platform without zstd once all compressed blocks have been compacted away', async () => {
    const machine = new Machine({ seed: 1, backend });
    await machine.runProcess(
      async (_, __, platform) => {
        await fill(storageWith(platform, backend, 'zstd'), 1);
        await fill(storageWith(platform, backend, 'none'), ENTRIES + 1);
        const instance = await storageWith(platform, backend, 'none').open({ id: 'n1' });
        const log = await instance.openLog('a');
        await instance.snapshots('a').write({ index: ENTRIES, term: 1, configuration }, []);
        const floor = { index: ENTRIES, term: 1, configuration };
        await log.write({ writeId: { boot: 3, sequence: 1 }, entries: [], floor });
        await instance.close();
        const later = await storageWith(withoutZstd(platform), backend, 'none').open({ id: 'n1' });
        const kept = await later.openLog('a');
        const range = { from: ENTRIES + 1, to: 2 * ENTRIES, bytesMax: 1e9 };
        expect(await kept.read(range)).toHaveLength(ENTRIES);
        await later.close();
      },
      { power: false },
    );
  });
});

describe('a log with 200,000 zstd blocks', () => {
  it('is refused on a platform without zstd, just as a log with few such blocks is', () => {
    const header = {
      group: 'a',
      firstIndex: 1,
      entryCount: 1,
      runs: [],
      predecessor: { number: 0, index: 0, term: 0 },
      hardStateTerm: 1,
      durableNumber: 0,
      voidFrom: 0,
      repairs: false,
      hasConfiguration: false,
      commitOffset: 0,
      codec: 'zstd',
      bodyLength: 0,
      rawLength: 0,
      bodyChecksum: 0,
    } as const;
    const location = { container: null, offset: 0, length: 0 };
    const blocks = Array.from({ length: 200_000 }, (_, at) => {
      return { intact: true, header: { ...header, number: 200_000 - at }, location } as const;
    });
    const where = { directory: '/data', group: 'a', lowestNumber: 3 };
    expect(() => refuseMissingCodec(blocks, where, { gzip: nodeWork().gzip, zstd: null })).toThrow(
      '/data: 199998 blocks of group a, from block 3 on, are compressed with zstd',
    );
  });
});

describe('the storage option that compresses the log with zstd', () => {
  it('is refused on a platform without zstd, with a message naming the required Node versions', async () => {
    const machine = new Machine({ seed: 1, backend: 'files' });
    await machine.runProcess(
      async (_, __, platform) => {
        const make = () => storageWith(withoutZstd(platform), 'files', 'zstd');
        expect(make).toThrow(StorageRefused);
        expect(make).toThrow(
          'codec: "zstd" needs Node 22.15, 23.8, or 24 and later; this Node does not have it',
        );
        expect(() => storageWith(platform, 'files', 'zstd')).not.toThrow();
      },
      { power: false },
    );
  });
});
