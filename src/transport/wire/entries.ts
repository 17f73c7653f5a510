import type { Entry, Index, Term } from '../../raft/log/entry.ts';
import { decodeEntryPayload, encodeEntryPayload, MalformedEntry } from '../../raft/log/entry-codec.ts';
import { MalformedFrame } from '../errors.ts';
import type { HeaderReader } from './header-reader.ts';
import type { HeaderWriter } from './header-writer.ts';

/**
 * Encodes the entries of an AppendEntries or a RepairAnswer as two arrays in the header. The first holds the
 * size of each payload. The second holds runs of three numbers each: entry count, term and kind. The payloads
 * follow the header. Indexes are omitted, because entries are consecutive.
 */

/**
 * The maximum number of entries in one message, enforced by both sender and receiver. It bounds the memory
 * that a decoded frame can take.
 */
export const entriesPerMessageMax = 2 ** 20;

/**
 * The constraints on the entries of a message: the log position that they follow, and the highest term that
 * they may have.
 */
export interface EntriesBounds {
  readonly term: Term;
  readonly prevLogIndex: Index;
  readonly prevLogTerm: Term;
}

/**
 * Writes the metadata of log entries to a message header: the size of each payload, and the terms and kinds,
 * run-length encoded.
 *
 * @returns the payloads, in order.
 * @throws MalformedFrame if the entries are not consecutive, or their terms decrease or exceed `term`.
 */
export function writeEntries(
  entries: readonly Entry[],
  { term, prevLogIndex, prevLogTerm }: EntriesBounds,
  writer: HeaderWriter,
): Uint8Array[] {
  checkCount(entries.length, prevLogIndex);
  const payloads: Uint8Array[] = [];
  const sizes: number[] = [];
  const runs: number[] = [];
  let run: { readonly term: Term; readonly kind: Entry['kind']; count: number } | null = null;
  let index = prevLogIndex;
  for (const entry of entries) {
    index += 1;
    if (entry.index !== index)
      throw new MalformedFrame(`found entry ${entry.index} where entry ${index} was expected`);
    if (run !== null && run.term === entry.term && run.kind === entry.kind) {
      run.count += 1;
    } else {
      checkTerm(entry, run?.term ?? prevLogTerm, term);
      if (run !== null) runs.push(run.count, run.term, kinds.indexOf(run.kind));
      run = { term: entry.term, kind: entry.kind, count: 1 };
    }
    const payload = encodeEntryPayload(entry);
    payloads.push(payload);
    sizes.push(payload.length);
  }
  if (run !== null) runs.push(run.count, run.term, kinds.indexOf(run.kind));
  writer.integers(sizes).integers(runs);
  return payloads;
}

/**
 * Reads the log entries of a message. The header ends with their payload sizes and their run-length encoded
 * terms and kinds, and the payloads fill the rest of `bytes`.
 *
 * @throws MalformedFrame
 */
export function readEntries(at: EntriesBounds, reader: HeaderReader, bytes: Uint8Array): Entry[] {
  const count = reader.arrayLength('payload sizes');
  checkCount(count, at.prevLogIndex);
  const sizes: number[] = [];
  let payloadBytes = 0;
  for (let i = 0; i < count; i += 1) {
    const size = reader.integer('payload size');
    sizes.push(size);
    payloadBytes += size;
  }
  const runs = readRuns(count, at, reader);
  const availableBytes = bytes.length - reader.position;
  if (payloadBytes !== availableBytes)
    throw new MalformedFrame(
      `payload sizes add up to ${payloadBytes} bytes, but ${availableBytes} bytes follow the header`,
    );

  const entries: Entry[] = [];
  const { buffer } = bytes;
  let offset = bytes.byteOffset + reader.position;
  let index = at.prevLogIndex;
  for (const run of runs) {
    for (let left = run.count; left > 0; left -= 1) {
      const size = sizes[entries.length] ?? 0;
      index += 1;
      entries.push(decodePayload(run, index, new Uint8Array(buffer, offset, size)));
      offset += size;
    }
  }
  return entries;
}

interface Run {
  readonly count: number;
  readonly term: Term;
  readonly kind: Entry['kind'];
}

/** An entry's kind is encoded as its index in this array. An index must never be reassigned. */
const kinds: readonly Entry['kind'][] = ['command', 'noop', 'configuration', 'session'];

function readRuns(
  count: number,
  at: Pick<EntriesBounds, 'term' | 'prevLogTerm'>,
  reader: HeaderReader,
): Run[] {
  const numbers = reader.arrayLength('runs');
  if (numbers % 3 !== 0)
    throw new MalformedFrame(`the runs array has ${numbers} numbers, which is not a multiple of 3`);
  const runs: Run[] = [];
  let counted = 0;
  let last: Run | null = null;
  for (let i = 0; i < numbers; i += 3) {
    const run: Run = {
      count: reader.integer('run count', 1),
      term: reader.integer('run term', 1),
      kind: readKind(reader),
    };
    checkTerm(run, last?.term ?? at.prevLogTerm, at.term);
    if (last !== null && last.term === run.term && last.kind === run.kind) {
      throw new MalformedFrame('two adjacent runs have the same term and kind');
    }
    runs.push(run);
    last = run;
    counted += run.count;
  }
  if (counted !== count)
    throw new MalformedFrame(`the runs cover ${counted} entries, but there are ${count} payloads`);
  return runs;
}

function readKind(reader: HeaderReader): Entry['kind'] {
  const kindCode = reader.integer('entry kind');
  const kind = kinds[kindCode];
  if (kind === undefined) throw new MalformedFrame(`unknown entry kind ${kindCode}`);
  return kind;
}

function decodePayload(run: Run, index: Index, payload: Uint8Array): Entry {
  try {
    return decodeEntryPayload(run.kind, index, run.term, payload);
  } catch (cause) {
    if (!(cause instanceof MalformedEntry)) throw cause;
    throw new MalformedFrame(`entry ${index}: ${cause.reason}`, { cause });
  }
}

function checkCount(count: number, prevLogIndex: Index): void {
  if (count > entriesPerMessageMax) {
    throw new MalformedFrame(`${count} entries exceed the limit of ${entriesPerMessageMax} per message`);
  }
  if (!Number.isSafeInteger(prevLogIndex + count)) {
    throw new MalformedFrame(`${count} entries after index ${prevLogIndex} exceed the safe integer range`);
  }
}

/**
 * Terms in a log never decrease, and a leader's log has no term higher than its own (Raft paper, section
 * 5.3).
 */
function checkTerm(entry: { readonly term: Term }, lastTerm: Term, messageTerm: Term): void {
  if (!Number.isSafeInteger(entry.term) || entry.term < 1) {
    throw new MalformedFrame(`an entry has the invalid term ${entry.term}`);
  }
  if (entry.term < lastTerm)
    throw new MalformedFrame(`an entry of term ${entry.term} follows term ${lastTerm}`);
  if (entry.term > messageTerm) {
    throw new MalformedFrame(
      `an entry of term ${entry.term} is in a message of the lower term ${messageTerm}`,
    );
  }
}
