import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { readIntegerLE } from '../platform/bytes/read-integer.ts';
import type { Entry, Index } from '../raft/log/entry.ts';

/**
 * The stored form of Kontiki's own replicated state, other than sessions. That state consists of numbered
 * tables, which *library records* in the log change and which a prefix of the snapshot head stores. Table 0
 * holds the active versions. A later table takes the next number, and needs a new `format` to be activated
 * first. All numbers are little-endian, and sizes are in bytes.
 *
 * A library record is the payload of a session entry, so storages and transports need no new entry kind. Its
 * first byte is where a session record has its version, and tells the two apart.
 *
 *     2, table 1, then for table 0: format 2, state machine version 2
 *
 * The prefix precedes the session table, and starts like it, with the version 3.
 *
 *     magic 4, 3, length of the tables 8 (a double), and for each table in order: table 1, length 8, content
 *     table 0: format 2, state machine version 2, index 8
 *     any other table, unless it is empty: its rows sorted by key, each: key length 2, length 4, key, bytes
 *
 * Once stamps are active, `format` is stored with the flag 0x100, so that releases without stamps refuse it, and an
 * activation ends with a stamp. A record of table 3 holds only a stamp: the time 8 (a double), and the seed 32.
 *
 * The seven bits above that flag hold `commandFormat` minus 1, which releases without it refuse too. Such an activation
 * can have content for the state machine, in the records of table 4 that directly precede it: 1 for the first part
 * and 0 for the others, then the bytes of the part.
 *
 * The activation of a state machine from `defineStateMachine` has its manifest after the stamp, as ASCII text.
 * With `replicate: 'writes'`, it can have content too.
 *
 * Neither is written before the first activation.
 */
export interface Versions {
  /** The version of Kontiki's replicated formats: 1 in the first two releases, 2 with library tables, and 3 with time. */
  readonly format: number;
  /** The version of the user's state machine. */
  readonly stateMachine: number;
  /** Present once commands have stamps. */
  readonly stamped?: true;
  /**
   * The version of the entries of an SQLite state machine, whose `stateMachine` counts migrations. Absent if it is 1.
   * See docs/reference/migrations.md#formats.
   */
  readonly commandFormat?: number;
}

/** The wall-clock time and the randomness that the leader has recorded in the log. */
export interface Stamp {
  /** The leader's clock, in whole milliseconds since the Unix epoch. It goes back if a leader's clock is wrong. */
  readonly time: number;
  /** 64 hexadecimal digits that were unpredictable before the entry was appended. Every call gets its own. */
  readonly seed: string;
}

/** The content of an activation entry. It has a stamp if and only if it is `stamped`. */
export interface Activation extends Versions {
  readonly stamp?: Stamp;
  /** The commands of this version of a defined state machine. It needs a stamp. */
  readonly manifest?: string;
}

export interface ActiveVersions extends Versions {
  /** The index of the entry that activated these versions, or 0 if they are the initial ones. */
  readonly index: Index;
}

/** The versions of a log without an activation. */
export const initialVersions: ActiveVersions = { format: 1, stateMachine: 1, index: 0 };
/** The first `format` that has library tables. */
export const TABLES_FORMAT = 2;
/** The first `format` that has time records (see `time-record.ts`), and the tables of timers and events. */
export const TIME_FORMAT = 3;
/** The highest `format` that this release supports. */
export const FORMAT_MAX = TIME_FORMAT;
/** The highest version that can be stored. */
export const VERSION_MAX = 0xffff;

export const VERSIONS_TABLE = 0;
export const STAMP_TABLE = 3;
export const CONTENT_TABLE = 4;
/** The size of the parts of an activation's content. */
export const CONTENT_PART_BYTES = 32 * 1024;
export const SEED_BYTES = 32;

export const SNAPSHOT_MAGIC = 'KTKS';
/** The version of a snapshot head that starts with library tables. */
export const TABLES_HEAD_VERSION = 3;
/** The length of a prefix that holds only table 0. A longer prefix starts with the same fields. */
export const VERSIONS_PREFIX_BYTES = 34;

const RECORD_VERSION = 2;
const RECORD_BYTES = 6;
const STAMP_BYTES = 8 + SEED_BYTES;
const STAMPED_FLAG = 0x100;
const COMMAND_FORMAT_SHIFT = 9;
const HEAD_BYTES = 13;
const CONTENT_AT = HEAD_BYTES + 9;

export function isLibraryRecord(entry: Entry): boolean {
  return entry.kind === 'session' && entry.payload[0] === RECORD_VERSION;
}

/**
 * Returns the session id and the sequence number of a session's command as text, or null for any other record. The
 * layout is that of `common/sessions/session-record.ts`.
 */
export function sessionCommandKey(payload: Buffer): string | null {
  return payload[0] === 1 && payload[1] === 2 ? payload.toString('hex', 10, 34) : null;
}

export function encodeActivation(versions: Activation): Uint8Array {
  const bytes = Buffer.alloc(RECORD_BYTES);
  bytes.set([RECORD_VERSION, VERSIONS_TABLE]);
  writeVersions(bytes, 2, versions);
  const { stamp, manifest = '' } = versions;
  return stamp === undefined ? bytes : Buffer.concat([bytes, encodeStamp(stamp), Buffer.from(manifest)]);
}

/** Returns the versions that a session entry's payload activates, or null if it is no activation. */
export function parseActivation(payload: Uint8Array): Activation | null {
  const isActivation = payload[0] === RECORD_VERSION && payload[1] === VERSIONS_TABLE;
  const versions = isActivation && payload.length >= RECORD_BYTES ? readVersions(bufferOf(payload), 2) : null;
  if (versions?.stamped !== true) return payload.length === RECORD_BYTES ? versions : null;
  const stamp = parseStamp(payload.subarray(RECORD_BYTES, RECORD_BYTES + STAMP_BYTES));
  const manifest = bufferOf(payload).toString('latin1', RECORD_BYTES + STAMP_BYTES);
  return stamp && { ...versions, stamp, ...(manifest !== '' && { manifest }) };
}

/** A part of the content of the next activation. */
export interface ContentPart {
  readonly isFirst: boolean;
  readonly bytes: Uint8Array;
}

/** Divides the content of an activation into records, so that no size limit of a message applies to it. */
export function encodeContentRecords(content: Uint8Array, partBytes: number): Uint8Array[] {
  const records: Uint8Array[] = [];
  for (let at = 0; at < content.length; at += partBytes)
    records.push(encodeContentRecord({ isFirst: at === 0, bytes: content.subarray(at, at + partBytes) }));
  return records;
}

export function encodeContentRecord({ isFirst, bytes }: ContentPart): Uint8Array {
  return Buffer.concat([Uint8Array.of(RECORD_VERSION, CONTENT_TABLE, Number(isFirst)), bytes]);
}

export function parseContentRecord(payload: Uint8Array): ContentPart | null {
  const isValid = payload[0] === RECORD_VERSION && payload[1] === CONTENT_TABLE && payload.length > 3;
  return isValid ? { isFirst: payload[2] === 1, bytes: payload.subarray(3) } : null;
}

export function encodeStampRecord(stamp: Stamp): Uint8Array {
  return Buffer.concat([Uint8Array.of(RECORD_VERSION, STAMP_TABLE), encodeStamp(stamp)]);
}

/** Returns null if the payload of a session entry is not a valid stamp record. */
export function parseStampRecord(payload: Uint8Array): Stamp | null {
  return payload[0] === RECORD_VERSION && payload[1] === STAMP_TABLE ? parseStamp(payload.subarray(2)) : null;
}

export function encodeStamp({ time, seed }: Stamp): Uint8Array {
  const bytes = Buffer.alloc(STAMP_BYTES);
  bytes.writeDoubleLE(time, 0);
  bytes.write(seed, 8, 'hex');
  return bytes;
}

export function parseStamp(bytes: Uint8Array): Stamp | null {
  const time = bytes.length === STAMP_BYTES ? readIntegerLE(bytes, 0) : Number.NaN;
  return Number.isSafeInteger(time) ? { time, seed: bufferOf(bytes).toString('hex', 8) } : null;
}

/** Returns the number that stores `format`, `stamped` and `commandFormat`. */
export function storedFormatOf({ format, stamped, commandFormat = 1 }: Versions): number {
  return stamped ? format | STAMPED_FLAG | ((commandFormat - 1) << COMMAND_FORMAT_SHIFT) : format;
}

export function versionsOf(storedFormat: number, stateMachine: number): Versions {
  if ((storedFormat & STAMPED_FLAG) === 0) return { format: storedFormat, stateMachine };
  const commandFormat = 1 + (storedFormat >> COMMAND_FORMAT_SHIFT);
  const format = storedFormat % STAMPED_FLAG;
  return { format, stateMachine, stamped: true, ...(commandFormat > 1 && { commandFormat }) };
}

/** Encodes the prefix up to the end of table 0. The other tables follow it, and take `otherTablesBytes`. */
export function encodeTablesPrefix(versions: ActiveVersions, otherTablesBytes = 0): Uint8Array {
  const bytes = Buffer.alloc(VERSIONS_PREFIX_BYTES);
  bytes.write(SNAPSHOT_MAGIC, 'latin1');
  bytes.writeUInt8(TABLES_HEAD_VERSION, 4);
  bytes.writeDoubleLE(VERSIONS_PREFIX_BYTES - HEAD_BYTES + otherTablesBytes, 5);
  bytes.writeUInt8(VERSIONS_TABLE, HEAD_BYTES);
  bytes.writeDoubleLE(VERSIONS_PREFIX_BYTES - CONTENT_AT, HEAD_BYTES + 1);
  writeVersions(bytes, CONTENT_AT, versions);
  bytes.writeDoubleLE(versions.index, CONTENT_AT + 4);
  return bytes;
}

/**
 * Reads the active versions from the first `VERSIONS_PREFIX_BYTES` of a snapshot, whichever other tables follow.
 * Returns null if the snapshot does not start with a valid table 0.
 */
export function parseTablesPrefix(start: Uint8Array): ActiveVersions | null {
  const bytes = bufferOf(start);
  const isValid =
    bytes.length >= VERSIONS_PREFIX_BYTES &&
    bytes.toString('latin1', 0, 4) === SNAPSHOT_MAGIC &&
    bytes[4] === TABLES_HEAD_VERSION &&
    bytes[HEAD_BYTES] === VERSIONS_TABLE &&
    readIntegerLE(bytes, HEAD_BYTES + 1) === VERSIONS_PREFIX_BYTES - CONTENT_AT;
  if (!isValid) return null;
  const versions = readVersions(bytes, CONTENT_AT);
  const index = readIntegerLE(bytes, CONTENT_AT + 4);
  return versions !== null && Number.isSafeInteger(index) && index > 0 ? { ...versions, index } : null;
}

function writeVersions(bytes: Buffer, offset: number, versions: Versions): void {
  bytes.writeUInt16LE(storedFormatOf(versions), offset);
  bytes.writeUInt16LE(versions.stateMachine, offset + 2);
}

function readVersions(bytes: Buffer, offset: number): Versions | null {
  const versions = versionsOf(bytes.readUInt16LE(offset), bytes.readUInt16LE(offset + 2));
  return versions.format > initialVersions.format && versions.stateMachine > 0 ? versions : null;
}
