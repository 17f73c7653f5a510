// Reads an entry (protocol/writes-entry.ts) without decoding its result, which a replica only stores in a session and sends to the caller.
import { unpackValue } from '../../../common/codec/value-unpacker.ts';
import type { SplitEntry } from '../../../node/apply/applier.ts';
import type { Outcome } from '../../base/envelope.ts';
import { type Change, ENTRY_FORMAT, type WritesEntry } from '../../protocol/writes-entry.ts';

const NO_RESULT: Outcome = [1, undefined];
const NO_CHANGES: readonly Change[] = [];

/** The MessagePack tags that this file names. */
const Tag = {
  /** A short array adds its length to this tag. */
  array: 0x90,
  bytes8: 0xc4,
  bytes16: 0xc5,
  double: 0xcb,
  marker: 0xd4,
  text8: 0xd9,
  text16: 0xda,
  array16: 0xdc,
  object16: 0xde,
} as const;
/** The lengths of null, booleans, numbers, bigints and dates, by their tags from 0xc0 on. Any other tag has 0. */
const LENGTHS = [1, 0, 1, 1, 0, 0, 0, 0, 0, 0, 0, 9, 2, 3, 5, 9, 2, 3, 5, 9, 0, 0, 6, 10];
/** The two bytes after the marker of `undefined`, and the exponent in the first two bytes of a NaN or an infinity. */
const [UNDEFINED, NOT_FINITE] = [0x0000, 0x7ff0];
const DEPTH_MAX = 20;

/**
 * Returns null unless the entry holds an accepted command whose result has only the usual types. Decoding such a result and
 * encoding it again gives the same bytes. That matters because sessions are part of a snapshot, whose bytes the members compare.
 */
export function splitEntry(bytes: Uint8Array): SplitEntry | null {
  if (bytes[0] !== Tag.array + 6 || bytes[1] !== ENTRY_FORMAT) return null;
  const outcomeAt = endOfValues(bytes, 2, 2, 0);
  if (bytes[outcomeAt] !== Tag.array + 2 || bytes[outcomeAt + 1] !== 1) return null;
  const rowsAt = endOf(bytes, outcomeAt + 2, 0);
  const tag = bytes[rowsAt];
  const changesAt = endOf(bytes, rowsAt, 0);
  if ((tag !== Tag.bytes8 && tag !== Tag.bytes16) || changesAt >= bytes.length) return null;
  const rows = bytes.subarray(rowsAt + (tag === Tag.bytes8 ? 2 : 3), changesAt);
  const changes = bytes[changesAt] === Tag.array ? NO_CHANGES : unpackValue(bytes.subarray(changesAt), false);
  const command: WritesEntry = [ENTRY_FORMAT, '', 0, NO_RESULT, rows, changes as Change[]];
  return { command, resultFrom: outcomeAt + 2, resultTo: rowsAt };
}

/** Reads whether the entry's command was accepted. A failure looks like a refusal here. */
export function outcomeOfEntry(bytes: Uint8Array): 'ok' | 'refused' {
  return bytes[endOfValues(bytes, 2, 2, 0) + 1] === 1 ? 'ok' : 'refused';
}

/** Returns the position after the value at `at`. That is not before the end of the bytes if the value is unusual. */
function endOf(bytes: Uint8Array, at: number, depth: number): number {
  if (at + 2 >= bytes.length || depth > DEPTH_MAX) return bytes.length;
  const tag = bytes[at] as number;
  if (tag < 0x80 || tag >= 0xe0) return at + 1;
  if (tag >= 0xa0 && tag < 0xc0) return at + 1 + (tag - 0xa0);
  if (tag >= Tag.array && tag < 0xa0) return endOfValues(bytes, at + 1, tag - Tag.array, depth + 1);
  if (tag === Tag.object16) return endOfValues(bytes, at + 3, 2 * uint16At(bytes, at + 1), depth + 1);
  if (tag === Tag.array16) return endOfValues(bytes, at + 3, uint16At(bytes, at + 1), depth + 1);
  return at + (lengthOfScalar(bytes, at, tag) || bytes.length);
}

/** Returns 0 for an unusual value. */
function lengthOfScalar(bytes: Uint8Array, at: number, tag: number): number {
  const next = uint16At(bytes, at + 1);
  if (tag === Tag.bytes8 || tag === Tag.text8) return 2 + (next >> 8);
  if (tag === Tag.bytes16 || tag === Tag.text16) return 3 + next;
  if (tag === Tag.marker) return next === UNDEFINED ? 3 : 0;
  // Decoding can change the bits of a NaN.
  if (tag === Tag.double && (next & NOT_FINITE) === NOT_FINITE) return 0;
  return LENGTHS[tag - 0xc0] ?? 0;
}

function uint16At(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

function endOfValues(bytes: Uint8Array, from: number, count: number, depth: number): number {
  let at = from;
  for (let left = count; left > 0 && at < bytes.length; left -= 1) at = endOf(bytes, at, depth);
  return at;
}
