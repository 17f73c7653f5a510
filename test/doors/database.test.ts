import { describe, expect, test } from 'vitest';
import { isDamagedDatabase } from '../../src/doors/database.ts';

const told = (code: string, message = ''): Error => Object.assign(new Error(message), { code });
const wrapped = (cause: Error): Error =>
  Object.assign(new Error('Database failed to open', { cause }), { code: 'LEVEL_DATABASE_NOT_OPEN' });

const missing = told('LEVEL_IO_ERROR', 'IO error: shard-0/000005.ldb: No such file or directory');
const cut = told('LEVEL_IO_ERROR', 'IO error: shard-0/000005.ldb: Invalid argument');
const full = told('LEVEL_IO_ERROR', 'IO error: shard-0/000007.log: No space left on device');

describe('isDamagedDatabase', () => {
  test.each<[string, unknown, boolean]>([
    ['corruption', told('LEVEL_CORRUPTION'), true],
    ['corruption, wrapped', wrapped(told('LEVEL_CORRUPTION')), true],
    ['a missing file', missing, true],
    ['a missing file, wrapped', wrapped(missing), true],
    ['a truncated file', cut, true],
    ['a full disk', full, false],
    ['a full disk, wrapped', wrapped(full), false],
    ['a lock held by another process', wrapped(told('LEVEL_LOCKED')), false],
    ['an ENOENT that does not come from LevelDB', told('ENOENT', 'ENOENT: no such file or directory'), false],
    ['a value that is not an error', 'text', false],
  ])('distinguishes damage from other errors: %s', (_what, error, isDamaged) => {
    expect(isDamagedDatabase(error)).toBe(isDamaged);
  });
});
