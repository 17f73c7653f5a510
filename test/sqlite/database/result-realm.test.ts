import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { decodeResult } from '../../../src/sqlite/database/protocol/statements.ts';

it("a result has arrays of the caller's realm, even if it was deserialized in another", () => {
  const { columns, columnTypes, rows } = decodeResult(
    runInNewContext("[['a'], ['TEXT'], [['b']], 0, null]"),
    'number',
  );
  expect([columns, columnTypes, rows].map((array) => array.constructor === Array)).toEqual([
    true,
    true,
    true,
  ]);
});
