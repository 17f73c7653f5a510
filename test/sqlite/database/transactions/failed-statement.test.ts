import { expect, it } from 'vitest';
import {
  locatedInBatch,
  messageWithoutPlace,
} from '../../../../src/sqlite/database/client/failed-statement.ts';
import { SqlError } from '../../../../src/sqlite/database/protocol/statements.ts';

it.each([
  [
    'no such table: b',
    ['SELECT 1', 'SELECT * FROM b'],
    ' (statement 2: SELECT * FROM b)',
    ' (SELECT * FROM b)',
  ],
  [
    'raised (statement 7: x)',
    ['SELECT 1', 'DELETE FROM a'],
    ' (statement 2: DELETE FROM a)',
    ' (DELETE FROM a)',
  ],
  ['no such table: b', ['SELECT * FROM b'], '', ''],
])(
  'the error "%s" of %j can be worded without the number of its statement',
  (message, batch, placed, unplaced) => {
    const error = new SqlError({
      message,
      code: 'SQLITE_ERROR',
      rawCode: 1,
      statementIndex: batch.length - 1,
    });
    const located = locatedInBatch(
      error,
      batch.map((sql) => [sql, []] as const),
    ) as SqlError;
    expect(located.message).toBe(`SQLITE_ERROR: ${message}${placed}`);
    expect(messageWithoutPlace(located)).toBe(`SQLITE_ERROR: ${message}${unplaced}`);
  },
);
