import { expect, it } from 'vitest';
import { isStorageFailure } from '../../src/service/replicas/stopped-groups.ts';

it.each([
  ['ENOSPC', true],
  ['SQLITE_IOERR_WRITE', true],
  ['SQLITE_CORRUPT', true],
  ['SQLITE_CONSTRAINT', false],
  [undefined, false],
])("an error with the code %s comes from the member's own files: %s", (code, expected) => {
  const cause = Object.assign(new Error('failed'), { code });
  expect(isStorageFailure(cause)).toBe(expected);
  expect(isStorageFailure(new Error('wrapped', { cause }))).toBe(expected);
});
