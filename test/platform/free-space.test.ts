import { constants } from 'node:os';
import { describe, expect, test } from 'vitest';
import { type FileSystemCounts, isOutOfSpaceError, spaceOf } from '../../src/platform/files/free-space.ts';

const [EXT4, FUSE] = [0xef53, 0x65735546];
const [KIB, MIB] = [1024, 1024 ** 2];
const half = { blocks: 1000, bavail: 500 };

describe('the free and total space of a file system', () => {
  test.each<[string, FileSystemCounts, number]>([
    [
      'is computed from the reported block size',
      { ...half, type: FUSE, bsize: MIB, frsize: 4 * KIB },
      4 * KIB,
    ],
    [
      'is computed from the reported block size on FUSE, even above 4 KiB',
      { ...half, type: FUSE, bsize: MIB, frsize: 128 * KIB },
      128 * KIB,
    ],
    [
      'falls back to the preferred I/O size on a kernel file system',
      { ...half, type: EXT4, bsize: 64 * KIB },
      64 * KIB,
    ],
    ['falls back to 4 KiB blocks on FUSE', { ...half, type: FUSE, bsize: MIB }, 4 * KIB],
    [
      'falls back to the preferred I/O size on FUSE if that is below 4 KiB',
      { ...half, type: FUSE, bsize: 512 },
      512,
    ],
  ])('%s', (_how, counts, blockBytes) => {
    expect(spaceOf(counts)).toEqual({ freeBytes: 500 * blockBytes, totalBytes: 1000 * blockBytes });
  });

  test('is unlimited if the file system reports no blocks', () => {
    const unbounded = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
    expect(spaceOf({ type: FUSE, bsize: 4096, blocks: 0, bavail: 0 })).toEqual(unbounded);
  });
});

test.skipIf(process.platform === 'win32')(
  'a quota is recognized by its number, for which Node has no name',
  () => {
    const errno = -constants.errno.EDQUOT;
    const errors = [
      { code: `Unknown system error ${errno}`, errno },
      { code: 'ENOSPC', errno: -constants.errno.ENOSPC },
      { code: 'EIO', errno: -constants.errno.EIO },
    ];
    expect(errors.map(isOutOfSpaceError)).toEqual([true, true, false]);
  },
);
