import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ChunkReader } from '../../../src/common/chunk-reader.ts';
import type { SessionLimits, SessionRecord } from '../../../src/common/sessions/session-record.ts';
import { SessionTable } from '../../../src/node/sessions/session-table.ts';
import { readSnapshotHead, withSnapshotHead } from '../../../src/node/snapshots/snapshot-head.ts';
import { runAtOnce } from '../../../src/platform/steps.ts';
import { bytesOf } from '../../support/chunks.ts';
import { NaiveTable } from './naive-table.ts';
import { newCounts } from './snapshot-bytes.ts';

const limits: SessionLimits = {
  timeoutMs: 100,
  window: 3,
  sessionsMax: 3,
  resultBytesMax: 20,
  timeStepMaxMs: 25,
};
const salt = 'ab'.repeat(8);
const open = (stampMs = 0, changed: Partial<SessionLimits> = {}): SessionRecord => ({
  kind: 'open',
  stampMs,
  salt,
  ...limits,
  ...changed,
});
const time = (stampMs: number): SessionRecord => ({ kind: 'time', stampMs });
const send = (
  index: number,
  sequence: number,
  { stampMs = 0, lowest = 1, text = 'x', salt: other = salt } = {},
): SessionRecord => ({
  kind: 'command',
  stampMs,
  id: { index, salt: other },
  sequence,
  lowestUnanswered: lowest,
  command: Buffer.from(text),
});

/**
 * Applies entries one by one to a session table and a fake state machine that records the commands it
 * executes.
 */
class TableDriver {
  readonly counts = newCounts();
  table = new SessionTable(this.counts);
  executed: string[] = [];
  #index = 0;

  /** Applies the next entry and describes its outcome in one line. */
  apply(record: SessionRecord): string {
    this.#index += 1;
    // The table must be the same whether or not a sweep runs first.
    const sweep = this.#index % 3 === 0 ? null : this.table.sweepFor(record);
    if (sweep !== null) runAtOnce(sweep);
    const verdict = this.table.apply(this.#index, record);
    if (verdict.kind === 'execute') {
      const text = Buffer.from(verdict.command).toString();
      this.executed.push(text);
      const result = `${text}@${this.#index}`;
      verdict.keep({ bytes: Buffer.from(result), isRefusal: false });
      return `executed ${result}`;
    }
    return lineOf(verdict);
  }

  /** Replaces the table with one restored from its own snapshot, read in chunks of this length. */
  async restart(chunkBytes: number): Promise<void> {
    const bytes = await bytesOf(withSnapshotHead(runAtOnce(this.table.content()), [Buffer.from('user')]));
    const chunks = (async function* () {
      for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
    })();
    const reader = new ChunkReader(chunks);
    this.table = runAtOnce(SessionTable.restored(await readSnapshotHead(reader, bytes.length), this.counts));
    expect((await bytesOf(reader.rest())).toString()).toBe('user');
    // Equal tables must encode to equal bytes.
    const again = await bytesOf(withSnapshotHead(runAtOnce(this.table.content()), [Buffer.from('user')]));
    expect(again.equals(bytes)).toBe(true);
  }
}

function withOpenSession(): TableDriver {
  const driver = new TableDriver();
  driver.apply(open());
  return driver;
}

function lineOf(verdict: ReturnType<SessionTable['apply']>): string {
  switch (verdict.kind) {
    case 'opened':
      return `opened ${verdict.id.index}`;
    case 'repeated':
      return `${verdict.kind} ${Buffer.from(verdict.result).toString()}`;
    case 'refused':
      return `refused ${verdict.reason}`;
    default:
      return verdict.kind;
  }
}

describe('a retried session command', () => {
  it('is answered with the first result and is not executed again', () => {
    const driver = withOpenSession();
    expect(driver.apply(send(1, 1))).toBe('executed x@2');
    expect(driver.apply(send(1, 1))).toBe('repeated x@2');
    expect(driver.apply(send(1, 2))).toBe('executed x@4');
    expect(driver.apply(send(1, 1))).toBe('repeated x@2');
    expect(driver.executed).toEqual(['x', 'x']);
    expect(driver.counts.repeated).toBe(2);
  });

  it('is refused if the client has already acknowledged its sequence number, even if it was never executed', () => {
    const driver = withOpenSession();
    driver.apply(send(1, 1));
    expect(driver.apply(send(1, 3, { lowest: 3 }))).toBe('executed x@3');
    expect(driver.apply(send(1, 1))).toBe('refused acknowledged');
    // This command was never executed, because the client gave it up.
    expect(driver.apply(send(1, 2))).toBe('refused acknowledged');
    expect(driver.apply(send(1, 3))).toBe('repeated x@3');
  });

  it.each([
    ['closed', (driver: TableDriver) => driver.apply({ kind: 'close', stampMs: 0, id: { index: 1, salt } })],
    ['expired', (driver: TableDriver) => [25, 50, 75, 100, 125].map((at) => driver.apply(time(at)))],
    ['evicted', (driver: TableDriver) => [1, 2, 3].map(() => driver.apply(open()))],
  ])('in a session that was %s is refused, and is not executed again', (_how, end) => {
    const driver = withOpenSession();
    driver.apply(send(1, 1));
    end(driver);
    expect(driver.apply(send(1, 1))).toBe('refused session-gone');
    expect(driver.apply(send(1, 2))).toBe('refused session-gone');
    expect(driver.executed).toEqual(['x']);
  });

  it('is refused, and not executed again, if its result was evicted', () => {
    const driver = withOpenSession();
    driver.apply(send(1, 1, { text: '0123456789' }));
    driver.apply(send(1, 2, { text: '0123456789' }));
    expect(driver.table.resultBytes).toBe(12);
    expect(driver.apply(send(1, 1))).toBe('refused result-dropped');
    expect(driver.apply(send(1, 2))).toBe('repeated 0123456789@3');
    expect(driver.executed).toHaveLength(2);
  });

  it('is refused if its result was not stored because it alone exceeded the byte limit for all results, and the other results are kept', () => {
    const driver = withOpenSession();
    driver.apply(send(1, 1));
    driver.apply(send(1, 2, { text: 'a result of more than twenty bytes' }));
    expect(driver.apply(send(1, 2))).toBe('refused result-dropped');
    expect(driver.apply(send(1, 1))).toBe('repeated x@2');
  });

  it('is refused if its session id has the log index of an open session but a different random salt, as an id from another cluster would', () => {
    const driver = withOpenSession();
    expect(driver.apply(send(1, 1, { salt: 'cd'.repeat(8) }))).toBe('refused session-gone');
  });
});

describe('the window of a session (its limit on commands in flight)', () => {
  it('admits exactly `window` sequence numbers, starting at the lowest unanswered', () => {
    const driver = withOpenSession();
    expect(driver.apply(send(1, 3))).toBe('executed x@2');
    expect(driver.apply(send(1, 4))).toBe('refused beyond-window');
    expect(driver.apply(send(1, 4, { lowest: 2 }))).toBe('executed x@4');
    expect(driver.apply(send(1, 2, { lowest: 2 }))).toBe('executed x@5');
  });
});

describe('the session clock kept in the log', () => {
  it('never goes backwards, and advances by at most timeStepMaxMs per entry', () => {
    const driver = withOpenSession();
    for (const [stamp, expected] of [
      [10, 10],
      [5, 10],
      [1_000_000, 35],
      [36, 36],
      [0, 36],
    ] as const) {
      driver.apply(time(stamp));
      expect(driver.table.timeMs).toBe(expected);
    }
  });

  it('expires a session one millisecond after its timeout, not before', () => {
    const driver = withOpenSession();
    for (const stamp of [25, 50, 75, 100]) driver.apply(time(stamp));
    expect(driver.table.size).toBe(1);
    driver.apply(time(101));
    expect([driver.table.size, driver.counts.expired]).toEqual([0, 1]);
  });

  it('does not expire a session that stays active, however old it is', () => {
    const driver = withOpenSession();
    for (let stamp = 20; stamp < 1_000; stamp += 20) {
      driver.apply(stamp % 80 === 0 ? send(1, stamp, { stampMs: stamp, lowest: stamp }) : time(stamp));
    }
    expect([driver.table.timeMs, driver.table.size, driver.counts.expired]).toEqual([980, 1, 0]);
  });

  it('does not expire a recently active session, however wrong the timestamps are', () => {
    const driver = withOpenSession();
    driver.apply(time(Number.MAX_SAFE_INTEGER));
    driver.apply(time(Number.MAX_SAFE_INTEGER));
    driver.apply(send(1, 1, { stampMs: Number.MAX_SAFE_INTEGER }));
    driver.apply(time(Number.MAX_SAFE_INTEGER));
    expect([driver.table.timeMs, driver.table.size]).toEqual([100, 1]);
  });

  it('advances per entry by at most the smallest timeStepMaxMs that any session was opened with, until the table is empty', () => {
    const driver = withOpenSession();
    driver.apply(open(0, { timeStepMaxMs: 5 }));
    driver.apply(open(0, { timeStepMaxMs: 50 }));
    expect(driver.table.timeStepMaxMs).toBe(5);
    for (const index of [1, 2, 3]) driver.apply({ kind: 'close', stampMs: 0, id: { index, salt } });
    driver.apply(open(0, { timeStepMaxMs: 50 }));
    expect(driver.table.timeStepMaxMs).toBe(50);
  });
});

describe('eviction from the replicated table of client sessions', () => {
  it.each([true, false])(
    'makes no room for results that a lower limit drops (after a sweep: %s)',
    (sweeps) => {
      const driver = new TableDriver();
      for (const record of [open(), open(), open(), send(3, 1), send(1, 1), send(2, 1), send(3, 1)])
        driver.apply(record);
      // The driver sweeps before entry 8, but not before entry 9.
      if (!sweeps) driver.apply(time(0));
      driver.apply(open(0, { sessionsMax: 2, resultBytesMax: 6 }));
      expect(driver.apply(send(3, 1))).toBe('refused result-dropped');
    },
  );

  it('removes the least recently active session, not the oldest', () => {
    const driver = new TableDriver();
    for (let i = 0; i < 3; i += 1) driver.apply(open());
    driver.apply(send(1, 1));
    expect(driver.apply(open())).toBe('opened 5');
    expect(driver.apply(send(2, 1))).toBe('refused session-gone');
    expect(driver.apply(send(1, 1))).toBe('repeated x@4');
    expect(driver.counts.evicted).toBe(1);
  });

  it('uses the sessionsMax of the entry that opened the latest session, not that of earlier ones', () => {
    const driver = new TableDriver();
    for (let i = 0; i < 3; i += 1) driver.apply(open());
    driver.apply(open(0, { sessionsMax: 1 }));
    expect([driver.table.size, driver.counts.evicted]).toEqual([1, 3]);
  });
});

it('a copy of the table from content() is not affected by later entries', () => {
  const driver = withOpenSession();
  driver.apply(send(1, 1));
  const before = runAtOnce(driver.table.content());
  const copy = JSON.stringify(before);
  driver.apply(send(1, 2, { lowest: 2, stampMs: 20 }));
  driver.apply(open());
  expect(JSON.stringify(before)).toBe(copy);
});

describe('the replicated table of client sessions, given random log entries,', () => {
  const records: fc.Arbitrary<{ record: SessionRecord; restartBytes: number | null }[]> = fc
    .array(
      fc.record({
        restartBytes: fc.option(fc.integer({ min: 1, max: 50 }), { freq: 9 }),
        record: fc.oneof(
          { weight: 1, arbitrary: fc.integer({ min: 0, max: 2000 }).map(time) },
          {
            weight: 1,
            arbitrary: fc
              .record({
                stampMs: fc.nat(400),
                timeoutMs: fc.integer({ min: 40, max: 400 }),
                window: fc.integer({ min: 2, max: 4 }),
                sessionsMax: fc.integer({ min: 2, max: 4 }),
                resultBytesMax: fc.integer({ min: 1, max: 40 }),
                timeStepMaxMs: fc.integer({ min: 1, max: 20 }),
              })
              .map(({ stampMs, ...changed }) => open(stampMs, changed)),
          },
          {
            weight: 1,
            arbitrary: fc
              .record({ stampMs: fc.nat(1000), index: fc.integer({ min: 1, max: 20 }) })
              .map(({ stampMs, index }): SessionRecord => ({ kind: 'close', stampMs, id: { index, salt } })),
          },
          {
            weight: 12,
            arbitrary: fc
              .record({
                index: fc.oneof(fc.constantFrom(1, 2), fc.integer({ min: 1, max: 12 })),
                stampMs: fc.nat(400),
                sequence: fc.integer({ min: 1, max: 8 }),
                lowest: fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 5 })),
                text: fc.string({ maxLength: 12, unit: 'grapheme-ascii' }),
              })
              .map(({ index, sequence, lowest, ...rest }) =>
                send(index, sequence, { ...rest, lowest: Math.min(lowest, sequence) }),
              ),
          },
        ),
      }),
      { minLength: 1, maxLength: 80 },
    )
    .map((entries) => [...[open(), open()].map((record) => ({ record, restartBytes: null })), ...entries]);

  it('has the same outcomes and executions as a naive reference, also across restores from snapshots', async () => {
    const seen = new Map<string, number>();
    await fc.assert(
      fc.property(records, async (entries) => {
        const driver = new TableDriver();
        const reference = new NaiveTable();
        const executed: string[] = [];
        for (const [position, { record, restartBytes }] of entries.entries()) {
          const expected = reference.apply(position + 1, record, (command) => {
            executed.push(Buffer.from(command).toString());
            return `${executed.at(-1)}@${position + 1}`;
          });
          expect(driver.apply(record)).toBe(expected);
          const kind = expected.startsWith('refused') ? expected : (expected.split(' ')[0] ?? '');
          seen.set(kind, (seen.get(kind) ?? 0) + 1);
          expect(driver.table.timeMs).toBe(reference.timeMs);
          expect(driver.table.size).toBe(reference.sessions.length);
          expect(driver.table.resultBytes).toBe(
            reference.kept().reduce((sum, { result }) => sum + (result?.length ?? 0), 0),
          );
          if (restartBytes !== null) await driver.restart(restartBytes);
        }
        expect(driver.executed).toEqual(executed);
      }),
      { seed: 7, numRuns: 400 },
    );
    // Check that every kind of outcome occurred, or the comparison would prove little.
    expect([...seen.keys()].sort()).toEqual([
      'closed',
      'executed',
      'opened',
      'refused acknowledged',
      'refused beyond-window',
      'refused result-dropped',
      'refused session-gone',
      'repeated',
      'timed',
    ]);
  });

  it('stays within its limits after every entry', async () => {
    await fc.assert(
      fc.property(records, (entries) => {
        const driver = new TableDriver();
        let bytesMax = 0;
        let sessionsMax = 0;
        for (const { record } of entries) {
          if (record.kind === 'open') {
            bytesMax = record.resultBytesMax > bytesMax ? record.resultBytesMax : bytesMax;
            sessionsMax = record.sessionsMax > sessionsMax ? record.sessionsMax : sessionsMax;
          }
          driver.apply(record);
          const { sessions } = runAtOnce(driver.table.content());
          expect(sessions.length).toBeLessThanOrEqual(sessionsMax);
          expect(driver.table.resultBytes).toBeLessThanOrEqual(bytesMax);
          for (const { results, window } of sessions) expect(results.length).toBeLessThanOrEqual(window);
        }
      }),
      { numRuns: 200 },
    );
  });
});
