import { types } from 'node:util';
import { StateDamaged } from '../../common/errors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import { type Steps, sortInSteps } from '../../platform/steps.ts';
import type { Index } from '../../raft/log/entry.ts';
import {
  type ActiveVersions,
  initialVersions,
  storedFormatOf,
  versionsOf,
} from '../../storage/library-format.ts';
import type { Row } from '../base/library-table.ts';
import {
  bytesOfKept,
  type KeptResult,
  type SessionContent,
  type SessionTableContent,
} from '../sessions/session-content.ts';
import type { SnapshotHead } from '../snapshots/snapshot-head.ts';

/**
 * The records in which a persistent state machine stores Kontiki's own replicated state. They hold the same
 * information as the head of a snapshot, split so that an entry changes only a few small ones. See
 * docs/reference/persistence.md for the layout. Each record ends with the CRC-32 of its key and its content, because a
 * database may not notice a flipped bit.
 */

export const VERSIONS_KEY = 'versions';
export const CLOCK_KEY = 'clock';
export const sessionKey = (openedAt: Index): string => `s.${openedAt}`;
export const resultKey = (executedAt: Index): string => `r.${executedAt}`;
export const rowKey = (table: number, key: string): string => `t${table}.${key}`;

export type SessionClock = Omit<SessionTableContent, 'sessions'>;
export type SessionFields = Omit<SessionContent, 'results'>;

/** The version of the layout of the records. It is the first number of the versions record. */
const LAYOUT = 1;
const CHECKSUM_BYTES = 4;
const SALT_BYTES = 8;
const NO_BYTES = new Uint8Array(0);
const [RESULT, REFUSAL, DROPPED] = [0, 1, 2];

export function versionsRecord(versions: ActiveVersions): Uint8Array {
  return record(VERSIONS_KEY, [LAYOUT, storedFormatOf(versions), versions.stateMachine, versions.index]);
}

export function clockRecord({ timeMs, timeStepMaxMs, resultBytesMax }: SessionClock): Uint8Array {
  return record(CLOCK_KEY, [timeMs, timeStepMaxMs, resultBytesMax]);
}

/** @param rank - Orders the sessions from the least to the most recently active. */
export function sessionRecord(key: string, session: SessionFields, rank: number): Uint8Array {
  const { id, timeoutMs, window, lastActiveMs, lowestUnanswered } = session;
  return record(key, [rank, timeoutMs, window, lastActiveMs, lowestUnanswered], Buffer.from(id.salt, 'hex'));
}

export function resultRecord(
  key: string,
  session: Index,
  { sequence, bytes, isRefusal }: KeptResult,
): Uint8Array {
  const kind = bytes === null ? DROPPED : isRefusal ? REFUSAL : RESULT;
  return record(key, [session, sequence, kind], bytesOfKept(bytes ?? NO_BYTES));
}

export function rowRecord(key: string, bytes: Uint8Array): Uint8Array {
  return record(key, [], bytes);
}

/** Returns all records of the state that a snapshot's head holds. */
export function* recordsOf(head: SnapshotHead): Steps<Map<string, Uint8Array>> {
  const records = new Map<string, Uint8Array>([
    [VERSIONS_KEY, versionsRecord(head.versions ?? initialVersions)],
    [CLOCK_KEY, clockRecord(head)],
  ]);
  // A later commit ranks a session by the index of an entry. That is above all these ranks, because each of
  // these sessions was opened by an entry of its own.
  for (const [rank, session] of head.sessions.entries()) {
    const key = sessionKey(session.id.index);
    records.set(key, sessionRecord(key, session, rank));
    for (const result of session.results) {
      const name = resultKey(result.index);
      records.set(name, resultRecord(name, session.id.index, result));
    }
    yield;
  }
  for (const [table, rows] of head.tables ?? [])
    for (const [key, bytes] of rows) {
      records.set(rowKey(table, key), rowRecord(rowKey(table, key), bytes));
      yield;
    }
  return records;
}

/**
 * The inverse of `recordsOf`.
 *
 * @param appliedIndex - The index of the position that was stored with the records.
 * @returns null if the records have the layout of a later release.
 * @throws StateDamaged
 */
export function* headOf(
  records: ReadonlyMap<string, Uint8Array>,
  appliedIndex: Index,
): Steps<SnapshotHead | null> {
  const read = (key: string, count: number): Fields => fieldsOf(key, records.get(key), count);
  if (read(VERSIONS_KEY, 1).numbers[0] !== LAYOUT) return null;
  const [, format = 0, stateMachine = 0, index = 0] = read(VERSIONS_KEY, 4).numbers;
  const [timeMs = 0, timeStepMaxMs = 0, resultBytesMax = 0] = read(CLOCK_KEY, 3).numbers;
  const sessions = new Map<Index, { rank: number; session: SessionFields & { results: KeptResult[] } }>();
  const results: (KeptResult & { readonly session: Index })[] = [];
  const tables = new Map<number, Row[]>();
  for (const key of records.keys()) {
    if (key === VERSIONS_KEY || key === CLOCK_KEY) continue;
    const [, kind, digits, row = ''] = /^(s\.|r\.|t)(\d+)(?:\.(.*))?$/.exec(key) ?? [];
    const number = Number(digits);
    if (kind === undefined) throw damaged(key, 'is unknown');
    if (kind === 't') {
      if (!tables.has(number)) tables.set(number, []);
      tables.get(number)?.push([row, read(key, 0).bytes]);
    } else if (number > appliedIndex) throw damaged(key, `is ahead of the stored position, ${appliedIndex}`);
    else if (kind === 's.') sessions.set(number, parseSession(number, read(key, 5)));
    else results.push(parseResult(number, read(key, 3)));
    yield;
  }
  for (const { session: openedAt, ...result } of yield* sortInSteps(results, (a, b) => a.index - b.index)) {
    const session = sessions.get(openedAt)?.session;
    if (session === undefined || result.sequence < session.lowestUnanswered)
      throw damaged(resultKey(result.index), 'should have been deleted, or its session is missing');
    session.results.push(result);
    yield;
  }
  return {
    timeMs,
    timeStepMaxMs,
    resultBytesMax,
    sessions: [...sessions.values()].sort((a, b) => a.rank - b.rank).map(({ session }) => session),
    versions: { ...versionsOf(format, stateMachine), index },
    tables,
  };
}

interface Fields {
  readonly numbers: readonly number[];
  readonly bytes: Buffer;
}

function parseSession(
  index: Index,
  { numbers, bytes }: Fields,
): { rank: number; session: SessionFields & { results: KeptResult[] } } {
  const [rank = 0, timeoutMs = 0, window = 0, lastActiveMs = 0, lowestUnanswered = 0] = numbers;
  const id = { index, salt: bytes.toString('hex', 0, SALT_BYTES) };
  return { rank, session: { id, timeoutMs, window, lastActiveMs, lowestUnanswered, results: [] } };
}

function parseResult(index: Index, { numbers, bytes }: Fields): KeptResult & { readonly session: Index } {
  const [session = 0, sequence = 0, kind] = numbers;
  return { session, sequence, index, bytes: kind === DROPPED ? null : bytes, isRefusal: kind === REFUSAL };
}

function record(key: string, numbers: readonly number[], bytes: Uint8Array = NO_BYTES): Uint8Array {
  const end = 8 * numbers.length + bytes.length;
  // The key is written first, so that one call computes the checksum. It is not part of the result.
  const buffer = Buffer.allocUnsafe(key.length + end + CHECKSUM_BYTES);
  let offset = buffer.write(key, 'latin1');
  for (const number of numbers) offset = buffer.writeDoubleLE(number, offset);
  buffer.set(bytes, offset);
  buffer.writeUInt32LE(crc32(buffer.subarray(0, key.length + end)), key.length + end);
  return buffer.subarray(key.length);
}

function fieldsOf(key: string, stored: Uint8Array | undefined, count: number): Fields {
  if (stored === undefined) throw damaged(key, 'is missing');
  const end = types.isUint8Array(stored) ? stored.length - CHECKSUM_BYTES : -1;
  const isIntact =
    end >= 8 * count &&
    bufferOf(stored).readUInt32LE(end) === crc32(stored.subarray(0, end), crc32(Buffer.from(key, 'latin1')));
  if (!isIntact) throw damaged(key, 'does not match its checksum');
  const numbers = Array.from({ length: count }, (_, position) => readIntegerLE(stored, 8 * position));
  return { numbers, bytes: bufferOf(stored).subarray(8 * count, end) };
}

function damaged(key: string, problem: string): StateDamaged {
  return new StateDamaged(`Kontiki's record ${key} ${problem}`);
}
