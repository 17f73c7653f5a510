import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { refusalOf, resultOf } from '../../../src/common/apply-outcome.ts';
import { ChunkReader } from '../../../src/common/chunk-reader.ts';
import { encodeSessionRecord, type SessionRecord } from '../../../src/common/sessions/session-record.ts';
import { CommandRefused, msgpackCodec, StateDamaged } from '../../../src/index.ts';
import type { LibraryTable, Row, RowListener } from '../../../src/node/base/library-table.ts';
import { RecordChanges } from '../../../src/node/persistence/record-changes.ts';
import { headOf, recordsOf, rowRecord } from '../../../src/node/persistence/records.ts';
import { AppliedSessions } from '../../../src/node/sessions/applied-sessions.ts';
import { LibraryState } from '../../../src/node/snapshots/library-state.ts';
import {
  readSnapshotHead,
  type SnapshotHead,
  withSnapshotHead,
} from '../../../src/node/snapshots/snapshot-head.ts';
import { AppliedVersions } from '../../../src/node/versions/applied-versions.ts';
import { runAtOnce } from '../../../src/platform/steps.ts';
import golden from '../../fixtures/persistence/golden.json' with { type: 'json' };
import { bytesOf } from '../../support/chunks.ts';

// The golden bytes follow the layouts that docs/reference/persistence.md and library-format.ts document. Never change them.

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const salt = 'ab'.repeat(8);
const versions = { format: 2, stateMachine: 258, index: 7 };
const tables = new Map<number, Row[]>([
  [
    1,
    [
      ['a', Buffer.of()],
      ['b.c', Buffer.of(1, 2)],
    ],
  ],
  [7, [['', Buffer.of(3)]]],
]);
const shared = { timeoutMs: 100, window: 4 };
const head: SnapshotHead = {
  timeMs: 500,
  timeStepMaxMs: 25,
  resultBytesMax: 1000,
  sessions: [
    {
      id: { index: 9, salt: 'cd'.repeat(8) },
      ...shared,
      lastActiveMs: 450,
      lowestUnanswered: 1,
      results: [],
    },
    {
      id: { index: 3, salt },
      ...shared,
      lastActiveMs: 500,
      lowestUnanswered: 2,
      results: [
        { sequence: 3, index: 10, bytes: Buffer.from('ok'), isRefusal: false },
        { sequence: 2, index: 11, bytes: Buffer.from('no'), isRefusal: true },
        { sequence: 4, index: 12, bytes: null, isRefusal: false },
      ],
    },
  ],
  versions,
  tables,
};
const goldenRecords = (): Map<string, Buffer> =>
  new Map(Object.entries(golden.records).map(([key, text]) => [key, Buffer.from(text, 'hex')]));

describe('the stored records', () => {
  it('have the golden bytes', () => {
    expect(
      Object.fromEntries([...runAtOnce(recordsOf(head))].map(([key, bytes]) => [key, hex(bytes)])),
    ).toEqual(golden.records);
    expect(runAtOnce(headOf(goldenRecords(), 12))).toEqual(head);
  });

  it('are damaged if any byte is changed', () => {
    const records = goldenRecords();
    for (const bytes of records.values()) {
      for (const [offset, byte] of bytes.entries()) {
        bytes[offset] = byte ^ 1;
        expect(() => runAtOnce(headOf(records, 12))).toThrow(StateDamaged);
        bytes[offset] = byte;
      }
    }
  });

  it.each<[string, (records: Map<string, Uint8Array>) => unknown]>([
    ['clock is missing', (records) => records.delete('clock')],
    ['r.10 should have been deleted, or its session is missing', (records) => records.delete('s.3')],
    ['r.8 does not match its checksum', (records) => records.set('r.8', records.get('r.10') as Uint8Array)],
    ['r.13 is ahead of the stored position', (records) => records.set('r.13', Buffer.of())],
    ['other is unknown', (records) => records.set('other', Buffer.of())],
  ])('are damaged if %s', (message, change) => {
    const records = goldenRecords();
    change(records);
    expect(() => runAtOnce(headOf(records, 12))).toThrow(message);
  });

  it('of a later layout are not taken for damaged', () => {
    const layout = Buffer.from(Float64Array.of(2).buffer);
    expect(runAtOnce(headOf(new Map([['versions', rowRecord('versions', layout)]]), 12))).toBeNull();
  });
});

describe('library tables in a snapshot', () => {
  const noSessions = { timeMs: 0, timeStepMaxMs: 0, resultBytesMax: 0, sessions: [] };
  const read = (bytes: Buffer): Promise<SnapshotHead> => {
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield bytes;
    }
    return readSnapshotHead(new ChunkReader(chunks()), bytes.length);
  };

  it('have the golden bytes, whatever their order, and an empty one has none', async () => {
    const shuffled = new Map([...tables].reverse().map(([number, rows]) => [number, [...rows].reverse()]));
    const written = withSnapshotHead({ ...noSessions, versions, tables: shuffled.set(4, []) }, []);
    expect(hex(await bytesOf(written))).toBe(golden.snapshotHead);
    const head = await read(Buffer.from(golden.snapshotHead, 'hex'));
    const rowsRead = new Map([...(head.tables ?? [])].map(([number, rows]) => [number, [...rows]]));
    expect({ ...head, tables: rowsRead }).toEqual({ ...noSessions, versions, tables });
  });

  it.each([
    ['a repeated table number', 34, 7],
    ['a table that is longer than the prefix', 42, 0x41],
    ['a row that is longer than its table', 45, 0xff],
  ])('are refused with %s', async (_name, offset, value) => {
    const bytes = Buffer.from(golden.snapshotHead, 'hex');
    bytes[offset] = value;
    await expect(read(bytes)).rejects.toMatchObject({ reason: 'damaged' });
  });
});

class Rows implements LibraryTable {
  readonly number = 1;
  #rows = new Map<string, Uint8Array>();
  #onChanged: RowListener | null = null;

  set(key: string, bytes: Uint8Array | null): void {
    if (bytes === null) this.#rows.delete(key);
    else this.#rows.set(key, bytes);
    this.#onChanged?.(key, bytes);
  }

  freeze(): Row[] {
    return [...this.#rows];
  }

  *load(rows: Iterable<Row>) {
    yield;
    this.#rows = new Map(rows);
  }

  track(onChanged: RowListener): void {
    this.#onChanged = onChanged;
  }
}

/** A library state, and the records that its commits leave. */
class Committer {
  readonly rows = new Rows();
  readonly library = new LibraryState(new AppliedSessions(msgpackCodec(), () => {}), new AppliedVersions(), [
    this.rows,
  ]);
  readonly changes = new RecordChanges(this.library);
  stored = new Map<string, Uint8Array>();
  index = 0;

  apply(record: SessionRecord): void {
    this.index += 1;
    const entry = {
      kind: 'session',
      index: this.index,
      term: 1,
      payload: encodeSessionRecord(record, record.stampMs),
    } as const;
    this.library.sessions.apply(entry, ({ length }) =>
      length === 1 ? refusalOf(new CommandRefused('no')) : resultOf('x'.repeat(length)),
    );
  }

  /** Returns the changed keys, each after `+` or `-`. */
  commit(): string[] {
    return [...this.changes.take(this.index)].map(([key, bytes]) => {
      if (bytes === null) this.stored.delete(key);
      else this.stored.set(key, bytes);
      return `${bytes === null ? '-' : '+'}${key}`;
    });
  }
}

const limits = { ...shared, sessionsMax: 1_000, resultBytesMax: 100_000, timeStepMaxMs: 25 };
const command = (
  index: number,
  sequence: number,
  lowestUnanswered: number,
  stampMs = 0,
  length = 2,
): SessionRecord => ({
  kind: 'command',
  stampMs,
  id: { index, salt },
  sequence,
  lowestUnanswered,
  command: Buffer.alloc(length),
});

describe('the records of a commit', () => {
  it('are only those that changed, however many sessions there are', () => {
    const committer = new Committer();
    for (let count = 0; count < 100; count += 1)
      committer.apply({ kind: 'open', stampMs: 0, salt, ...limits });
    committer.apply(command(5, 1, 1));
    expect(committer.commit()).toHaveLength(103);
    expect(committer.commit()).toEqual([]);
    committer.apply(command(5, 2, 2));
    expect(committer.commit()).toEqual(['+s.5', '-r.101', '+r.102']);
    for (const sequence of [3, 4, 5]) committer.apply(command(5, sequence, sequence, 10));
    expect(committer.commit()).toEqual(['+clock', '+s.5', '-r.102', '+r.105']);
  });

  it('always add up to the live state, through expiry, eviction, dropped results, restarts and restores', async () => {
    const small = (max: number): fc.Arbitrary<number> => fc.integer({ min: 1, max });
    const step = fc.record({
      kind: fc.constantFrom('open', 'close', 'time', 'row', 'command', 'command', 'command', 'command'),
      next: fc.constantFrom('nothing', 'nothing', 'commit', 'commit', 'restart', 'restore'),
      a: small(4),
      b: small(4),
      length: small(30),
    });
    const plain = ({ tables: rows, ...others }: SnapshotHead): string =>
      JSON.stringify(others, (_key, value) =>
        value?.constructor === Object ? Object.entries(value).sort() : value,
      ) + [...(rows?.get(1) ?? [])].map(([key, bytes]) => `${key}=${hex(bytes)}`).sort();
    const committers: Committer[] = [];
    const property = fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), (steps) => {
      const live = new Committer();
      committers.push(live);
      for (const { kind, next, a, b, length } of steps) {
        const { sessions, timeMs } = runAtOnce(live.library.freeze());
        const { id, lowestUnanswered } = sessions[a % sessions.length] ?? {
          id: { index: 1, salt },
          lowestUnanswered: 1,
        };
        const stampMs = timeMs + length;
        if (kind === 'open')
          live.apply({ kind, stampMs, salt, ...limits, sessionsMax: 1 + a, resultBytesMax: 15 * b });
        else if (kind === 'close') live.apply({ kind, stampMs, id });
        else if (kind === 'time') live.apply({ kind, stampMs: stampMs + 25 });
        else if (kind === 'row') live.rows.set(`k${a}`, b === 1 ? null : Buffer.of(length));
        else
          live.apply(
            command(id.index, lowestUnanswered + b - 1, lowestUnanswered + (length % 3), stampMs, length),
          );
        if (next === 'nothing') continue;
        const before = runAtOnce(live.library.freeze());
        if (next === 'restore') live.stored = runAtOnce(recordsOf(before));
        else live.commit();
        const found = runAtOnce(headOf(new Map([...live.stored].reverse()), live.index)) as SnapshotHead;
        if (plain(found) !== plain(before)) expect(found).toEqual(before);
        if (next === 'commit') continue;
        runAtOnce(live.library.load(found));
        live.changes.markStored(live.index);
      }
    });
    await fc.assert(property, { numRuns: 40, seed: 1 });
    for (const name of ['expired', 'evicted', 'repeated'] as const)
      expect(committers.some(({ library }) => library.sessions.counts[name] > 0)).toBe(true);
  });
});
