import { crc32 } from '../../../platform/bytes/checksum.ts';
import { readIntegerLE } from '../../../platform/bytes/read-integer.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Index, Term, TermRun } from '../../../raft/log/entry.ts';

/** The compression codecs of a block body. The numbers are part of the on-disk format. */
export const codecs = { none: 0, gzip: 1, zstd: 2 } as const;
export type CodecName = keyof typeof codecs;
const codecNames = ['none', 'gzip', 'zstd'] as const;

/**
 * The end of a log at some moment: the number of its last block, and the index and term of its last entry.
 * All zero for an empty log.
 */
export interface LogEnd {
  readonly number: number;
  readonly index: Index;
  readonly term: Term;
}

/**
 * The header of a block, the unit in which log entries are stored. A group's blocks are numbered 1, 2, 3, ...
 * and no number is reused.
 *
 * The log is rebuilt by replaying blocks in number order: each block truncates the log at `firstIndex` and
 * appends its entries. A repair block is the exception: it fills in missing entries without truncating.
 */
export interface BlockHeader {
  readonly group: GroupId;
  readonly number: number;
  /**
   * The log index at which this block applies: earlier blocks' entries from this index on are truncated,
   * unless this block only restores entries (`repairs`). It is also the index of the block's first entry, if
   * it has any.
   */
  readonly firstIndex: Index;
  readonly entryCount: number;
  /** The terms of the block's entries, run-length encoded. */
  readonly runs: readonly TermRun[];
  /**
   * Where the log ended just before this block was applied, that is, before any truncation by this block.
   * Recovery uses it to detect lost blocks.
   */
  readonly predecessor: LogEnd;
  /**
   * The term of the replica's durable hard state when this log block was submitted for writing. A lower term
   * on disk after a restart shows that the hard state was lost.
   */
  readonly hardStateTerm: Term;
  /**
   * The highest number among the group's log blocks that was known to be durable when this block was
   * submitted for writing. Recovery uses it to detect that acknowledged blocks are missing.
   */
  readonly durableNumber: number;
  /**
   * Nonzero only in an open record, the first block written after opening a log. It declares that the blocks
   * numbered `voidFrom` .. `number - 1` were discarded by recovery and are not part of the log.
   */
  readonly voidFrom: number;
  /**
   * True for a repair block, which stores entries at their indexes without truncating the log after them, for
   * example to restore lost entries.
   */
  readonly repairs: boolean;
  readonly hasConfiguration: boolean;
  /**
   * The byte offset of this block within its disk commit: the group of blocks that were written together with
   * one sync.
   */
  readonly commitOffset: number;
  readonly codec: CodecName;
  /** The length of the body as stored. `rawLength` is its length without compression. */
  readonly bodyLength: number;
  readonly rawLength: number;
  readonly bodyChecksum: number;
}

export const headerLengthMin = 104;
const MAGIC = 0x4b_42_4c_4b;
/**
 * The format version of ordinary blocks. Version 2 is written only for repair blocks, which fill in entries
 * without truncating the log. A reader that knows only version 1 would mistake a repair for a truncation, so
 * the new version makes it treat the block as damage instead. Both versions are read.
 */
const VERSION = 1;
const VERSION_REPAIRS = 2;
const FLAG_CONFIGURATION = 1;
const FLAG_REPAIRS = 2;
const CHECKSUM_AT = 28;
const RUN_BYTES = 16;

/** The first four bytes of every block. */
export const blockMagic: Uint8Array = Uint8Array.of(0x4b, 0x4c, 0x42, 0x4b);

/**
 * Returns the length in bytes of the header of a block of this group, whose entries span `runCount` different
 * terms.
 */
export function headerLength(group: GroupId, runCount: number): number {
  return headerLengthMin + runCount * RUN_BYTES + group.length;
}

/**
 * Writes a header at the start of `target`. The checksum is seeded with the storage's identity (`seed`), so
 * that an intact block from another storage is rejected.
 */
export function writeHeader(target: Buffer, header: BlockHeader, seed: number): void {
  const length = headerLength(header.group, header.runs.length);
  const view = new DataView(target.buffer, target.byteOffset, length);
  view.setUint32(0, MAGIC, true);
  view.setUint8(4, header.repairs ? VERSION_REPAIRS : VERSION);
  view.setUint8(5, codecs[header.codec]);
  view.setUint8(6, flagsOf(header));
  view.setUint8(7, header.group.length);
  view.setUint32(8, length, true);
  view.setUint32(12, header.bodyLength, true);
  view.setUint32(16, header.rawLength, true);
  view.setUint32(20, header.entryCount, true);
  view.setUint32(24, header.runs.length, true);
  view.setUint32(CHECKSUM_AT, 0, true);
  view.setUint32(32, header.bodyChecksum, true);
  view.setUint32(36, header.commitOffset, true);
  view.setFloat64(40, header.number, true);
  view.setFloat64(48, header.firstIndex, true);
  view.setFloat64(56, header.predecessor.number, true);
  view.setFloat64(64, header.predecessor.index, true);
  view.setFloat64(72, header.predecessor.term, true);
  view.setFloat64(80, header.hardStateTerm, true);
  view.setFloat64(88, header.durableNumber, true);
  view.setFloat64(96, header.voidFrom, true);
  let at = headerLengthMin;
  for (const { term, firstIndex } of header.runs) {
    view.setFloat64(at, term, true);
    view.setFloat64(at + 8, firstIndex, true);
    at += RUN_BYTES;
  }
  for (let position = 0; position < header.group.length; position += 1)
    view.setUint8(at + position, header.group.charCodeAt(position));
  view.setUint32(CHECKSUM_AT, crc32(target.subarray(0, length), seed), true);
}

function flagsOf({ hasConfiguration, repairs }: BlockHeader): number {
  return (hasConfiguration ? FLAG_CONFIGURATION : 0) | (repairs ? FLAG_REPAIRS : 0);
}

/** The result of parsing a block header: the header and its length, or the reason why it is invalid. */
export type ParsedHeader =
  | { readonly valid: true; readonly header: BlockHeader; readonly length: number }
  | { readonly valid: false; readonly reason: string };

/** Parses the header at the start of `bytes`. Trailing bytes are ignored. */
export function parseHeader(bytes: Buffer, seed: number): ParsedHeader {
  const invalid = (reason: string): ParsedHeader => ({ valid: false, reason });
  if (bytes.length < headerLengthMin) return invalid(`${bytes.length} bytes are too few for a header`);
  if (bytes.readUInt32LE(0) !== MAGIC) return invalid('the block magic is missing');
  const version = bytes.readUInt8(4);
  const length = bytes.readUInt32LE(8);
  const runCount = bytes.readUInt32LE(24);
  const groupLength = bytes.readUInt8(7);
  if (length !== headerLengthMin + runCount * RUN_BYTES + groupLength)
    return invalid('the length fields of the header are inconsistent');
  if (bytes.length < length) return invalid('the header is truncated');
  const checksum = bytes.readUInt32LE(CHECKSUM_AT);
  const copy = Buffer.from(bytes.subarray(0, length));
  copy.writeUInt32LE(0, CHECKSUM_AT);
  if (crc32(copy, seed) !== checksum) return invalid('the header checksum does not match');
  if (version !== VERSION && version !== VERSION_REPAIRS) {
    return invalid(
      `the block has format version ${version}; only versions ${VERSION} and ${VERSION_REPAIRS} are supported`,
    );
  }
  const codec = codecNames[bytes.readUInt8(5)];
  if (codec === undefined) return invalid(`the block has unknown codec ${bytes.readUInt8(5)}`);
  const number = (position: number): number => readIntegerLE(bytes, 40 + 8 * position);
  const runs = Array.from({ length: runCount }, (_, run): TermRun => {
    const at = headerLengthMin + run * RUN_BYTES;
    return { term: readIntegerLE(bytes, at), firstIndex: readIntegerLE(bytes, at + 8) };
  });
  return {
    valid: true,
    length,
    header: {
      group: bytes.toString('latin1', length - groupLength, length),
      number: number(0),
      firstIndex: number(1),
      entryCount: bytes.readUInt32LE(20),
      runs,
      predecessor: { number: number(2), index: number(3), term: number(4) },
      hardStateTerm: number(5),
      durableNumber: number(6),
      voidFrom: number(7),
      repairs: version === VERSION_REPAIRS && (bytes.readUInt8(6) & FLAG_REPAIRS) !== 0,
      hasConfiguration: (bytes.readUInt8(6) & FLAG_CONFIGURATION) !== 0,
      commitOffset: bytes.readUInt32LE(36),
      codec,
      bodyLength: bytes.readUInt32LE(12),
      rawLength: bytes.readUInt32LE(16),
      bodyChecksum: bytes.readUInt32LE(32),
    },
  };
}
