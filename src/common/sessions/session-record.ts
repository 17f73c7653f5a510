import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { Allocate } from '../../transport/wire/byte-writer.ts';
import { readSalt, writeSalt } from './salt.ts';

/**
 * A session's id, which is never reused. It consists of the index of the entry that opened the session, which
 * is unique within this log, and a random salt, which distinguishes it from a session at the same index in a
 * cluster restored from a backup.
 */
export interface SessionId {
  readonly index: Index;
  /** The random part of the session id, as 16 hex digits. */
  readonly salt: string;
}

/**
 * The limits that, together with the log, determine how session entries are applied. They are carried in the
 * entry that opens a session and copied from there into the session table. A replica never uses its own
 * options when applying, so replicas with different options cannot diverge. The options of the leader that
 * opens a session apply.
 */
export interface SessionLimits {
  /**
   * A session expires if it sends nothing for longer than this, as measured by the session clock kept in the
   * log.
   */
  readonly timeoutMs: number;
  /** The maximum number of the session's commands that may be unanswered at once. */
  readonly window: number;
  /** The maximum number of sessions. Opening one more evicts the least recently active. */
  readonly sessionsMax: number;
  /**
   * The maximum total size, across all sessions, of the command results that are stored to answer retries.
   */
  readonly resultBytesMax: number;
  /**
   * The most that one log entry can advance the session clock, which is kept in the log and decides when
   * sessions expire.
   */
  readonly timeStepMaxMs: number;
}

/**
 * The decoded content of a session entry. `stampMs` is the leader's estimate, when it proposed the entry, of
 * the session clock: the time that is kept in the log and decides when sessions expire.
 */
export type SessionRecord =
  | ({ readonly kind: 'open'; readonly stampMs: number; readonly salt: string } & SessionLimits)
  | SessionCommand
  | { readonly kind: 'close'; readonly stampMs: number; readonly id: SessionId }
  /**
   * A log entry that carries only a timestamp. It advances the clock by which client sessions expire, so that
   * they expire in an idle cluster too.
   */
  | { readonly kind: 'time'; readonly stampMs: number };

export interface SessionCommand {
  readonly kind: 'command';
  readonly stampMs: number;
  readonly id: SessionId;
  /**
   * The command's number within its session, counting from 1. Every attempt at one command uses the same
   * number.
   */
  readonly sequence: number;
  /** The lowest sequence number whose result the client may still need. It is at most `sequence`. */
  readonly lowestUnanswered: number;
  /** The user's command, encoded by the command codec. */
  readonly command: Uint8Array;
}

/**
 * The content of a session log entry without its timestamp (`stampMs`), which is added when the entry is
 * proposed.
 */
export type Unstamped<Record extends SessionRecord = SessionRecord> = Record extends SessionRecord
  ? Omit<Record, 'stampMs'>
  : never;

/**
 * The reason why a log entry's payload is not a valid session record. Every replica finds the same payloads
 * invalid, for the same reason.
 */
export interface MalformedRecord {
  readonly kind: 'malformed';
  readonly reason: string;
}

/**
 * The format version of session records. All numbers are little-endian. A record starts with the version (1
 * byte), the kind (1) and the timestamp (8, as a double, which holds every safe integer). The rest depends on
 * the kind:
 *
 *     open     salt 8, timeout 8, window 8, sessionsMax 8, resultBytesMax 8, timeStepMax 8
 *     command  index 8, salt 8, sequence 8, lowestUnanswered 8, then the command to the end
 *     close    index 8, salt 8
 *     time     nothing
 *
 * A payload of version 2 is not a session record, but a library record (see `storage/library-format.ts`).
 */
const VERSION = 1;
const HEAD_BYTES = 10;
const kinds = ['time', 'open', 'command', 'close'] as const;
const lengths = { time: HEAD_BYTES, open: HEAD_BYTES + 48, command: HEAD_BYTES + 32, close: HEAD_BYTES + 16 };

/** @param take - Allocates the buffer for the encoded record. */
export function encodeSessionRecord(
  record: Unstamped,
  stampMs: number,
  take: Allocate = Buffer.alloc,
): Uint8Array {
  const tail = record.kind === 'command' ? record.command.length : 0;
  const bytes = take(lengths[record.kind] + tail);
  bytes[0] = VERSION;
  bytes[1] = kinds.indexOf(record.kind);
  bytes.writeDoubleLE(stampMs, 2);
  switch (record.kind) {
    case 'time':
      break;
    case 'open': {
      const { salt, timeoutMs, window, sessionsMax, resultBytesMax, timeStepMaxMs } = record;
      writeSalt(bytes, HEAD_BYTES, salt);
      writeNumbers(bytes, HEAD_BYTES + 8, [timeoutMs, window, sessionsMax, resultBytesMax, timeStepMaxMs]);
      break;
    }
    case 'command':
      writeId(bytes, record.id);
      bytes.writeDoubleLE(record.sequence, HEAD_BYTES + 16);
      bytes.writeDoubleLE(record.lowestUnanswered, HEAD_BYTES + 24);
      bytes.set(record.command, lengths.command);
      break;
    case 'close':
      writeId(bytes, record.id);
  }
  return bytes;
}

/**
 * Parses the payload of a committed session entry. Every replica of this version parses any payload
 * identically, so all of them can refuse a malformed record alike and none has to stop.
 *
 * @throws UnknownRecordVersion for a record of a later version. Its effect is unknown here, so refusing it
 *   could make this replica diverge from those that understand it.
 */
export function parseSessionRecord(bytes: Uint8Array): SessionRecord | MalformedRecord {
  const version = bytes[0] ?? 0;
  if (version > VERSION) throw new UnknownRecordVersion(version);
  if (version !== VERSION) return malformed(`unknown version ${version}`);
  const kind = kinds[bytes[1] ?? kinds.length];
  if (kind === undefined) return malformed(`unknown kind ${bytes[1] ?? 'missing'}`);
  const expected = lengths[kind];
  if (bytes.length < expected || (kind !== 'command' && bytes.length > expected)) {
    return malformed(`a ${kind} record cannot have ${bytes.length} bytes`);
  }
  const stampMs = readIntegerLE(bytes, 2);
  if (!isIntegerAtLeast(stampMs, 0)) return malformed(`invalid timestamp ${stampMs}`);
  switch (kind) {
    case 'time':
      return { kind, stampMs };
    case 'open':
      return parseOpen(bytes, stampMs);
    case 'command':
      return parseCommand(bytes, stampMs);
    case 'close': {
      const id = readId(bytes);
      return isIntegerAtLeast(id.index, 1) ? { kind, stampMs, id } : malformed(`invalid session ${id.index}`);
    }
  }
}

/** Whether the payload of a session entry is a record of kind `time`. */
export function isTimestampOnly(bytes: Uint8Array): boolean {
  return bytes[0] === VERSION && kinds[bytes[1] ?? kinds.length] === 'time';
}

/** Returns the payload of a session entry with `replace` applied to its command. Any other payload stays as it is. */
export function withCommand(bytes: Uint8Array, replace: (command: Uint8Array) => Uint8Array): Uint8Array {
  if (bytes[0] !== VERSION || kinds[bytes[1] ?? kinds.length] !== 'command') return bytes;
  const command = bytes.subarray(lengths.command);
  const other = replace(command);
  return other === command ? bytes : Buffer.concat([bytes.subarray(0, lengths.command), other]);
}

/** Thrown for a session record whose format version is newer than this release supports. */
export class UnknownRecordVersion extends Error {
  constructor(version: number) {
    super(
      `the session entry has version ${version}, which this release does not support; upgrade this replica`,
    );
    this.name = 'UnknownRecordVersion';
  }
}

function parseOpen(bytes: Uint8Array, stampMs: number): SessionRecord | MalformedRecord {
  const salt = readSalt(bytes, HEAD_BYTES);
  const [timeoutMs = 0, window = 0, sessionsMax = 0, resultBytesMax = 0, timeStepMaxMs = 0] = readNumbers(
    bytes,
    HEAD_BYTES + 8,
    5,
  );
  const limits = { timeoutMs, window, sessionsMax, resultBytesMax, timeStepMaxMs };
  for (const [name, value] of Object.entries(limits)) {
    if (!isIntegerAtLeast(value, 1)) return malformed(`invalid ${name} ${value}`);
  }
  return { kind: 'open', stampMs, salt, ...limits };
}

function parseCommand(bytes: Uint8Array, stampMs: number): SessionRecord | MalformedRecord {
  const id = readId(bytes);
  const sequence = readIntegerLE(bytes, HEAD_BYTES + 16);
  const lowestUnanswered = readIntegerLE(bytes, HEAD_BYTES + 24);
  if (!isIntegerAtLeast(id.index, 1)) return malformed(`invalid session ${id.index}`);
  if (!isIntegerAtLeast(sequence, 1)) return malformed(`invalid sequence ${sequence}`);
  if (!isIntegerAtLeast(lowestUnanswered, 1) || lowestUnanswered > sequence) {
    return malformed(`invalid lowest unanswered sequence ${lowestUnanswered} for sequence ${sequence}`);
  }
  const command = bytes.subarray(lengths.command);
  return { kind: 'command', stampMs, id, sequence, lowestUnanswered, command };
}

function writeId(bytes: Buffer, { index, salt }: SessionId): void {
  bytes.writeDoubleLE(index, HEAD_BYTES);
  writeSalt(bytes, HEAD_BYTES + 8, salt);
}

function readId(bytes: Uint8Array): SessionId {
  const salt = readSalt(bytes, HEAD_BYTES + 8);
  return { index: readIntegerLE(bytes, HEAD_BYTES), salt };
}

function writeNumbers(bytes: Buffer, offset: number, numbers: readonly number[]): void {
  for (const [position, number] of numbers.entries()) bytes.writeDoubleLE(number, offset + 8 * position);
}

function readNumbers(bytes: Uint8Array, offset: number, count: number): number[] {
  return Array.from({ length: count }, (_, position) => readIntegerLE(bytes, offset + 8 * position));
}

function isIntegerAtLeast(value: number, minimum: number): boolean {
  return Number.isSafeInteger(value) && value >= minimum;
}

function malformed(reason: string): MalformedRecord {
  return { kind: 'malformed', reason };
}
