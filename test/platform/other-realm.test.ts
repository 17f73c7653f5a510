import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { isOutOfSpaceError } from '../../src/platform/files/free-space.ts';
import { asError, isDomException } from '../../src/platform/thrown-value.ts';
import { retryOnIoError } from '../../src/storage/disk/backends/unreadable.ts';
import { rootCause } from '../../src/storage/disk/recovery/scan-shard.ts';

const foreignError = (code: string): Error => Object.assign(runInNewContext('new Error("failed")'), { code });

describe('an error from another realm, as Node.js throws them under Jest', () => {
  it('is not wrapped', () => {
    const error = foreignError('EACCES');
    expect(asError(error)).toBe(error);
  });

  it('is recognized as a full disk', () => {
    expect(isOutOfSpaceError(foreignError('ENOSPC'))).toBe(true);
  });

  it('is recognized as an unreadable disk', async () => {
    const error = foreignError('EIO');
    expect(await retryOnIoError(() => Promise.reject(error))).toEqual({ error });
  });

  it('is found as the cause of another error', () => {
    const cause = foreignError('LEVEL_CORRUPTION');
    expect(rootCause(new Error('cannot open', { cause }))).toBe(cause);
  });
});

it("jsdom's DOMException, which extends the Error of its window, is recognized like that of Node.js", () => {
  const foreign = runInNewContext(
    'Object.create(Error.prototype, { [Symbol.toStringTag]: { value: "DOMException" } })',
  );
  expect(asError(foreign)).toBe(foreign);
  const candidates = [foreign, AbortSignal.abort().reason, foreignError('ABORT_ERR')];
  expect(candidates.map(isDomException)).toEqual([true, true, false]);
});
