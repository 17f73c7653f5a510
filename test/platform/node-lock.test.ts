import { describe, expect, test } from 'vitest';
import { lockError } from '../../src/platform/files/lock-errors.ts';
import { asRefusal } from '../../src/storage/disk/refusals.ts';

const LOCK = 'lock /data/lock/LOCK:';

/**
 * Builds a LevelDB error as abstract-level wraps it. LevelDB uses LEVEL_LOCKED for every failure to get a
 * lock.
 */
const refused = (message: string, code = 'LEVEL_LOCKED'): Error =>
  new Error('Database failed to open', {
    cause: Object.assign(new Error(`IO error: ${message}`), { code }),
  });

describe('lockError', () => {
  test.each([
    [`${LOCK} Resource temporarily unavailable`, 'ELOCKED', 'in-use'],
    [`${LOCK} Permission denied`, 'ELOCKED', 'in-use'],
    [`${LOCK} already held by process`, 'ELOCKED', 'in-use'],
    [`${LOCK} No locks available`, 'ENOLCK', 'not-writable'],
    [`${LOCK} Operation not supported`, 'ENOTSUP', 'not-writable'],
    [`${LOCK} Function not implemented`, 'ENOSYS', 'not-writable'],
    [`${LOCK} Input/output error`, 'EIO', 'not-writable'],
  ])('reports ELOCKED only if the lock has another holder: %s', (message, code, reason) => {
    const error = lockError('/data', refused(message));
    expect(error).toMatchObject({ code, message: expect.stringContaining('/data') });
    expect(asRefusal('/data', error)).toMatchObject({ reason });
  });

  test('reports EACCES, not ELOCKED, if the lock file cannot be opened for lack of permission', () => {
    const error = lockError('/data', refused('/data/lock/LOCK: Permission denied', 'LEVEL_IO_ERROR'));
    expect(error).toMatchObject({ code: 'EACCES' });
  });
});
