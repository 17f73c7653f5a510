import { constants } from 'node:os';
import { describe, expect, test } from 'vitest';
import { isOutOfSpaceError, spaceOf } from '../../src/platform/files/free-space.ts';

describe('the free and total space of a file system', () => {
  test('is computed from the size of its blocks, and not from the preferred size of a write', () => {
    const counts = { blocks: 1000, bavail: 500, bsize: 2 ** 20, frsize: 4096 };
    expect(spaceOf(counts)).toEqual({ freeBytes: 500 * 4096, totalBytes: 1000 * 4096 });
  });

  test('is unlimited if the file system reports no blocks', () => {
    const unbounded = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
    expect(spaceOf({ frsize: 4096, blocks: 0, bavail: 0 })).toEqual(unbounded);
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
