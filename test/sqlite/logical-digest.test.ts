import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { logicalDigest } from '../../src/sqlite/files/logical-digest.ts';

const columns = Array.from({ length: 150 }, (_, at) => `c${at}`);
const SCRIPT = `CREATE TABLE a (r REAL, v); CREATE INDEX by_v ON a (v, r);
CREATE TABLE b (k TEXT COLLATE NOCASE, r REAL, PRIMARY KEY (k DESC)) WITHOUT ROWID;
INSERT INTO a VALUES (1, 1), (0.1, 1.0), (1e999, 9223372036854775807), (NULL, x'00'), (-2, 'é' || char(0));
INSERT INTO b VALUES ('a', 1), ('B', 2), ('c', NULL);
CREATE TABLE wide (${columns.join()}); INSERT INTO wide (c0, c149) VALUES (1.5, 'z')`;
/** Release 0.11.0 computed this digest. Members of different releases compare theirs. */
const DIGEST = '8b025e16a0d29935a5e242650f14bed668c17adcdfaf06d9a2404d71cb3dddc8';

// The digest takes 18 steps: 4 for the objects of the schema, 9 for the rows and 5 for the entries of the index.
it.each([
  [1, 18],
  [4, 4],
  [100, 0],
])(
  'with slices of %i steps, the digest pauses %i times and has the same value',
  async (stepsMax, expected) => {
    const reader = connectSqlite(':memory:');
    onTestFinished(() => void reader.close());
    reader.exec(SCRIPT);
    let pauses = 0;
    const schedule = (resume: () => void): void => {
      pauses += 1;
      queueMicrotask(resume);
    };
    const clock = { ...nodeClock(), now: () => 0, slices: { stepsMax, schedule } };
    const digest = await logicalDigest({ reader, walGrowthBytes: () => 0, assertOpen() {} }, clock, true);
    expect({ digest, pauses }).toEqual({ digest: DIGEST, pauses: expected });
  },
);
