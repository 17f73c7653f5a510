import { describe, expect, test } from 'vitest';
import { isDamagedDatabase } from '../../src/platform/database.ts';

const levelError = (code: string, message = ''): Error => Object.assign(new Error(message), { code });
const wrapped = (cause: Error): Error =>
  Object.assign(new Error('Database failed to open', { cause }), { code: 'LEVEL_DATABASE_NOT_OPEN' });

const missing = levelError('LEVEL_IO_ERROR', 'IO error: shard-0/000005.ldb: No such file or directory');
const truncated = levelError('LEVEL_IO_ERROR', 'IO error: shard-0/000005.ldb: Invalid argument');
const full = levelError('LEVEL_IO_ERROR', 'IO error: shard-0/000007.log: No space left on device');

describe('isDamagedDatabase', () => {
  test.each<[string, unknown, boolean]>([
    ['corruption', levelError('LEVEL_CORRUPTION'), true],
    ['corruption, wrapped', wrapped(levelError('LEVEL_CORRUPTION')), true],
    ['a missing file', missing, true],
    ['a missing file, wrapped', wrapped(missing), true],
    ['a truncated file', truncated, true],
    [
      'a missing file on Windows',
      levelError('LEVEL_IO_ERROR', 'a.ldb: The system cannot find the file specified.'),
      true,
    ],
    ['a missing file under Wine', levelError('LEVEL_IO_ERROR', 'a.ldb: File not found.'), true],
    ['a truncated file on Windows', levelError('LEVEL_IO_ERROR', 'IO error: shard-0/000005.ldb'), true],
    [
      'EINVAL from a sync of the journal',
      levelError('LEVEL_IO_ERROR', 'IO error: shard-0/000007.log: Invalid argument'),
      false,
    ],
    ['a full disk', full, false],
    ['a full disk, wrapped', wrapped(full), false],
    ['a lock held by another process', wrapped(levelError('LEVEL_LOCKED')), false],
    [
      'an ENOENT that does not come from LevelDB',
      levelError('ENOENT', 'ENOENT: no such file or directory'),
      false,
    ],
    ['a value that is not an error', 'text', false],
  ])('distinguishes damage from other errors: %s', (_what, error, isDamaged) => {
    expect(isDamagedDatabase(error)).toBe(isDamaged);
  });
});
