import type { ChunkReader } from '../../common/chunk-reader.ts';
import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { type ActiveVersions, SNAPSHOT_MAGIC, TABLES_HEAD_VERSION } from '../../storage/library-format.ts';
import {
  bytesOfKept,
  type KeptResult,
  type SessionContent,
  type SessionTableContent,
} from '../sessions/session-content.ts';
import type { SnapshotContent } from './snapshot-content.ts';
import { damagedHead, encodePrefix, readPrefix, type TableRows } from './table-prefix.ts';

/**
 * Every snapshot starts with a header that holds the session table, followed by the chunks of the user's
 * state machine. The snapshot's digest covers both, so the header has no checksum of its own. Its fields,
 * with sizes in bytes:
 *
 *     magic 4, version 1, length of the table in bytes 8,
 *     the table: time 8, timeStepMax 8, resultBytesMax 8, number of sessions 8, and each session:
 *       index 8, salt 8, timeout 8, window 8, lastActive 8, lowestUnanswered 8, number of results 8, and each:
 *         sequence 8, index 8, length 8 (-1: dropped; from -2 down: a refusal, of -2 - length bytes), bytes
 *
 * Version 1 cannot store refusals. It is written whenever the table has none, so that a replica that reads
 * only version 1 can still receive the snapshot. Numbers are little-endian doubles. Sessions and results are
 * written in the table's own order, which is part of its state. Equal tables therefore give equal bytes, so
 * an interrupted transfer can resume from another leader.
 *
 * Once a version has been activated, the library tables precede this header (see `storage/library-format.ts`).
 */
export interface SnapshotHead extends SessionTableContent {
  /** Absent, or the initial ones, if no version has been activated. */
  readonly versions?: ActiveVersions;
  /** The other library tables. An empty table may be absent. */
  readonly tables?: TableRows;
}

const VERSIONS = [1, 2];
const HEAD_BYTES = 13;
const TABLE_BYTES = 32;
const SESSION_BYTES = 56;
const RESULT_BYTES = 24;
const PIECE_BYTES = 64 * 1024;
const STEPS_PER_PAUSE = 32;
const NO_BYTES = new Uint8Array(0);

/**
 * Yields the snapshot header, encoded lazily in chunks, followed by the user's chunks. While the header is being
 * prepared, it yields empty chunks, so that the consumer can let the event loop run.
 *
 * @param chunks - The result of the user's `snapshot()`. Untyped code may return undefined, which fails the
 *   snapshot rather than producing an empty one.
 */
export function withSnapshotHead(
  content: SnapshotHead | Promise<SnapshotHead>,
  chunks: Chunks | Promise<Chunks> | undefined,
): AsyncGenerator<Uint8Array> {
  // If `chunks` rejects, the consumer gets the error only after it has read the header. Attach a handler now,
  // or the rejection would count as unhandled in the meantime and end the process.
  if (isPromiseLike(chunks)) chunks.then(undefined, () => {});
  return headAndChunks(content, chunks);
}

async function* headAndChunks(
  frozen: SnapshotHead | Promise<SnapshotHead>,
  chunks: Chunks | Promise<Chunks> | undefined,
): AsyncGenerator<Uint8Array> {
  let isAbandoned = true;
  try {
    const content = isPromiseLike(frozen) ? await frozen : frozen;
    yield* inPieces(encodeHead(content));
    isAbandoned = false;
  } finally {
    if (isAbandoned) release(chunks).catch(() => {});
  }
  // Accept a promise too. The `StateMachine` type does not allow an async `snapshot()`, but untyped code may
  // have one.
  const given: unknown = await chunks;
  if (!isIterable(given)) {
    throw new TypeError(
      `snapshot() must return an iterable of chunks, such as [Buffer.from(text)]; found ${typeof given}`,
    );
  }
  yield* given;
}

/** Ends an iteration that never began, because `snapshot()` may have acquired something, such as a transaction. */
async function release(chunks: Chunks | Promise<Chunks> | undefined): Promise<void> {
  const given: unknown = await chunks;
  if (!isIterable(given)) return;
  await (Symbol.asyncIterator in given ? given[Symbol.asyncIterator]() : given[Symbol.iterator]()).return?.();
}

function isIterable(given: unknown): given is Chunks {
  const boxed = Object(given);
  return Symbol.asyncIterator in boxed || Symbol.iterator in boxed;
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * Like `readSnapshotHead`, but verifies the snapshot's digest before it refuses the head. Corrupt bytes could
 * otherwise be misreported as an unknown format version.
 *
 * @throws StorageRefused, or the error from reading the content.
 */
export async function verifiedHead(
  reader: ChunkReader,
  content: Pick<SnapshotContent, 'finish' | 'bytes'>,
): Promise<SnapshotHead> {
  try {
    return await readSnapshotHead(reader, content.bytes);
  } catch (error) {
    await content.finish(reader.slices);
    throw error;
  }
}

/**
 * Reads a snapshot's head, and leaves `reader` at the first byte of the user's data.
 *
 * @param contentBytes - The size of the complete snapshot, including the header.
 * @throws StorageRefused
 */
export async function readSnapshotHead(reader: ChunkReader, contentBytes: number): Promise<SnapshotHead> {
  const head = await takeHead(reader);
  if (head[4] !== TABLES_HEAD_VERSION) return readSessionTable(head, reader, contentBytes);
  const { versions, tables, bytes } = await readPrefix(head, reader, contentBytes);
  const sessions = await readSessionTable(await takeHead(reader), reader, contentBytes - bytes);
  return { ...sessions, versions, ...(tables.size > 0 && { tables }) };
}

async function takeHead(reader: ChunkReader): Promise<Buffer> {
  const head = await reader.take(HEAD_BYTES);
  if (head === null || head.toString('latin1', 0, 4) !== SNAPSHOT_MAGIC) {
    throw new StorageRefused(
      'other-format',
      'the snapshot does not begin with a session table, so it was written by another program or version. ' +
        'Use the version that wrote it. Or, if the other members have a leader, move the directory aside so that the replica recovers from them.',
    );
  }
  return head;
}

async function readSessionTable(
  head: Buffer,
  reader: ChunkReader,
  contentBytes: number,
): Promise<SessionTableContent> {
  const version = head.readUInt8(4);
  if (!VERSIONS.includes(version)) {
    throw new StorageRefused(
      'other-format',
      `the snapshot's session table has version ${version}, but this release reads only up to ${TABLES_HEAD_VERSION}. ` +
        'Use the version that wrote it. Or, if the other members have a leader, move the directory aside so that the replica recovers from them.',
    );
  }
  const length = readIntegerLE(head, 5);
  if (!Number.isSafeInteger(length) || length < TABLE_BYTES || length > contentBytes - HEAD_BYTES) {
    throw damaged(`its declared length is ${length}, in a snapshot of ${contentBytes} bytes`);
  }
  return new TableReader(reader, length, version).table();
}

function* encodeHead(content: SnapshotHead): Generator<Uint8Array | undefined, void, void> {
  const { timeMs, timeStepMaxMs, resultBytesMax, sessions, versions, tables } = content;
  if (versions !== undefined && versions.index > 0) yield* encodePrefix(versions, tables);
  const head = Buffer.alloc(HEAD_BYTES);
  head.write(SNAPSHOT_MAGIC, 'latin1');
  let [hasRefusals, tableBytes] = [false, TABLE_BYTES];
  for (const { results } of sessions) {
    tableBytes += SESSION_BYTES;
    for (const { bytes, isRefusal } of results) {
      tableBytes += RESULT_BYTES + (bytes?.length ?? 0);
      hasRefusals ||= isRefusal;
    }
    yield;
  }
  head.writeUInt8(hasRefusals ? 2 : 1, 4);
  head.writeDoubleLE(tableBytes, 5);
  yield head;
  yield numbers(timeMs, timeStepMaxMs, resultBytesMax, sessions.length);
  for (const { id, timeoutMs, window, lastActiveMs, lowestUnanswered, results } of sessions) {
    yield numbers(id.index);
    yield Buffer.from(id.salt, 'hex');
    yield numbers(timeoutMs, window, lastActiveMs, lowestUnanswered, results.length);
    for (const { sequence, index, bytes, isRefusal } of results) {
      const length = bytes === null ? -1 : bytes.length;
      yield numbers(sequence, index, isRefusal ? -2 - length : length);
      if (bytes !== null) yield bytesOfKept(bytes);
    }
  }
}

function* inPieces(parts: Iterable<Uint8Array | undefined>): Generator<Uint8Array> {
  let gathered: Uint8Array[] = [];
  let length = 0;
  let steps = 0;
  for (const part of parts) {
    if (part === undefined) {
      steps += 1;
      if (steps % STEPS_PER_PAUSE === 0) yield NO_BYTES;
      continue;
    }
    gathered.push(part);
    length += part.length;
    if (length < PIECE_BYTES) continue;
    yield Buffer.concat(gathered);
    gathered = [];
    length = 0;
  }
  if (length > 0) yield Buffer.concat(gathered);
}

function numbers(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(8 * values.length);
  for (const [position, value] of values.entries()) bytes.writeDoubleLE(value, 8 * position);
  return bytes;
}

/** Parses the session table. It never reads or allocates more than the length declared in the header. */
class TableReader {
  readonly #reader: ChunkReader;
  #left: number;
  readonly #version: number;

  constructor(reader: ChunkReader, length: number, version: number) {
    this.#reader = reader;
    this.#left = length;
    this.#version = version;
  }

  async table(): Promise<SessionTableContent> {
    const [timeMs = 0, timeStepMaxMs = 0, resultBytesMax = 0, count = 0] = await this.#integers(4);
    const sessions: SessionContent[] = [];
    const seen = new Set<string>();
    for (let left = count; left > 0; left -= 1) {
      const session = await this.#session();
      const name = `${session.id.index}.${session.id.salt}`;
      if (seen.has(name)) throw damaged(`session ${session.id.index} appears twice`);
      seen.add(name);
      sessions.push(session);
    }
    if (this.#left > 0) throw damaged(`${this.#left} bytes follow its last session`);
    return { timeMs, timeStepMaxMs, resultBytesMax, sessions };
  }

  async #session(): Promise<SessionContent> {
    const [index = 0] = await this.#integers(1);
    const salt = (await this.#take(8)).toString('hex');
    const [timeoutMs = 0, window = 0, lastActiveMs = 0, lowestUnanswered = 0, count = 0] =
      await this.#integers(5);
    if (count > window) throw damaged(`${count} results in a window of ${window}`);
    const results = new Map<number, KeptResult>();
    for (let left = count; left > 0; left -= 1) {
      const result = await this.#result();
      const { sequence } = result;
      if (sequence < lowestUnanswered || sequence >= lowestUnanswered + window) {
        throw damaged(`sequence ${sequence} is outside the window that starts at ${lowestUnanswered}`);
      }
      if (results.has(sequence)) throw damaged(`sequence ${sequence} appears twice`);
      results.set(sequence, result);
    }
    return {
      id: { index, salt },
      timeoutMs,
      window,
      lastActiveMs,
      lowestUnanswered,
      results: [...results.values()],
    };
  }

  async #result(): Promise<KeptResult> {
    const [sequence = 0, index = 0] = await this.#integers(2);
    const encodedLength = readIntegerLE(await this.#take(8), 0);
    if (encodedLength === -1) return { sequence, index, bytes: null, isRefusal: false };
    const isRefusal = encodedLength < 0 && this.#version > 1;
    const length = isRefusal ? -2 - encodedLength : encodedLength;
    if (!Number.isSafeInteger(length) || length < 0) throw damaged(`a result of ${length} bytes`);
    return { sequence, index, bytes: await this.#take(length), isRefusal };
  }

  async #integers(count: number): Promise<number[]> {
    const bytes = await this.#take(8 * count);
    return Array.from({ length: count }, (_, position) => {
      const value = readIntegerLE(bytes, 8 * position);
      if (!Number.isSafeInteger(value) || value < 0)
        throw damaged(`expected a non-negative integer, found ${value}`);
      return value;
    });
  }

  async #take(length: number): Promise<Buffer> {
    if (length > this.#left) throw damaged('it ends in the middle of a session');
    this.#left -= length;
    const bytes = await this.#reader.take(length);
    if (bytes === null) throw damaged('the snapshot ends in the middle of the table');
    return bytes;
  }
}

const damaged = (detail: string): Error =>
  damagedHead(`the session table at the start of the snapshot is damaged: ${detail}`);
