import { describe, expect, it } from 'vitest';
import { SegmentBytes } from '../../../../src/storage/disk/backends/segment-bytes.ts';
import { type SegmentScan, scanSegment } from '../../../../src/storage/disk/backends/segment-scan.ts';
import { seeded } from '../../../raft/seeded.ts';
import { block, seed } from './one-shard.ts';

const KIB = 1024;

async function scan(bytes: Buffer, windowBytes: number): Promise<SegmentScan> {
  const file = { read: async (offset: number, length: number) => bytes.subarray(offset, offset + length) };
  return scanSegment(await SegmentBytes.open(file, bytes.length, windowBytes), seed);
}

/** Builds a block with a total size of `length` bytes. */
function sized(number: number, length: number): Buffer {
  const empty = block('a', number, Buffer.alloc(0)).bytes.length;
  return block('a', number, Buffer.alloc(length - empty, number)).bytes;
}

describe('scanning a segment file through a small read buffer', () => {
  it('gives the same result as scanning it in one piece, under random damage', async () => {
    const random = seeded(7);
    const randomBelow = (count: number): number => random.integer(0, count);
    for (let round = 0; round < 40; round += 1) {
      const lengths = Array.from({ length: 30 }, () => 200 + randomBelow(200 * KIB));
      const bytes = Buffer.concat(lengths.map((length, at) => sized(at + 1, length)));
      for (let damage = randomBelow(4); damage > 0; damage -= 1) {
        const at = randomBelow(bytes.length);
        const [byte, length] = [randomBelow(256), randomBelow(3) === 0 ? randomBelow(400 * KIB) : 1];
        bytes.fill(randomBelow(2) * byte, at, at + length);
      }
      const truncated = bytes.subarray(0, bytes.length - randomBelow(2) * randomBelow(300 * KIB));
      expect(await scan(truncated, 0)).toEqual(await scan(truncated, Number.MAX_SAFE_INTEGER));
    }
  });

  it('finds the block after a damaged one, even if the magic bytes that start it straddle two of the 64 KiB ranges that are searched for them', async () => {
    for (let length = 64 * KIB - 4; length < 64 * KIB + 4; length += 1) {
      const bytes = Buffer.concat([sized(1, length).fill(7, 0, 9), sized(2, 300)]);
      const { blocks } = await scan(bytes, 0);
      expect([...blocks], `${length} bytes`).toMatchObject([{ location: { offset: length, length: 300 } }]);
    }
  });
});

describe('preallocated zeros at the end of a segment', () => {
  const SECTOR = 512;
  const first = sized(1, 700);
  const last = sized(2, 900);
  const ahead = Buffer.alloc(3000);
  const complete = Buffer.concat([first, last, ahead]);
  const verdictOn = async (bytes: Buffer): Promise<string[]> => {
    const { blocks, strays } = await scan(bytes, 0);
    const broken = [...blocks].flatMap((one) => (one.intact ? [] : one.torn ? 'torn' : 'damaged'));
    return [...broken, ...strays.map(({ stray }) => stray)];
  };

  it('are ignored by the scan, so the segment ends cleanly at its last block', async () => {
    expect(await scan(complete, 0)).toMatchObject({
      strays: [],
      endsClean: true,
      end: first.length + last.length,
    });
    expect(await scan(ahead, 0)).toMatchObject({
      blocks: { length: 0 },
      strays: [],
      endsClean: true,
      end: 0,
    });
  });

  it('do not change whether damage in the last block counts as a torn write or as corruption', async () => {
    for (let at = first.length; at < first.length + last.length; at += 1) {
      const bytes = Buffer.from(complete);
      bytes.writeUInt8(bytes.readUInt8(at) ^ 0x40, at);
      const alone = bytes.subarray(0, first.length + last.length);
      expect(await verdictOn(bytes), `byte ${at}`).toEqual(await verdictOn(alone));
    }
  });

  it('do not make an interrupted write into them look like corruption, whichever of its sectors reached the disk', async () => {
    const [from, to] = [Math.floor(first.length / SECTOR), Math.ceil((first.length + last.length) / SECTOR)];
    for (let kept = 0; kept < 2 ** (to - from) - 1; kept += 1) {
      const bytes = Buffer.concat([first, Buffer.alloc(complete.length - first.length)]);
      for (let sector = from; sector < to; sector += 1) {
        if ((kept >> (sector - from)) & 1)
          complete.copy(bytes, sector * SECTOR, sector * SECTOR, (sector + 1) * SECTOR);
      }
      const { blocks } = await scan(bytes, 0);
      expect(blocks.at(0), `sectors ${kept.toString(2)}`).toMatchObject({
        intact: true,
        location: { offset: 0 },
      });
      expect(await verdictOn(bytes), `sectors ${kept.toString(2)}`).toEqual(kept === 0 ? [] : ['torn']);
    }
  });
});
