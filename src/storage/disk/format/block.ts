import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../../platform/bytes/checksum.ts';
import type { Work } from '../../../platform/work.ts';
import type { GroupId } from '../../../raft/identity.ts';
import { type Entry, runsOf, type Term, type TermRun } from '../../../raft/log/entry.ts';
import { decodeEntryPayload, encodeEntryPayload } from '../../../raft/log/entry-codec.ts';
import { type BlockHeader, type CodecName, headerLength, parseHeader, writeHeader } from './block-header.ts';

const ENTRY_HEAD_BYTES = 5;
/** An entry's kind is stored as its index in this array, so existing positions must never change. */
const kinds = ['command', 'noop', 'configuration', 'session'] as const;

/**
 * The input for building a log block: its entries, and the header fields that cannot be derived from them.
 */
export type BlockContent = BlockPosition & { readonly entries: readonly Entry[] };

/**
 * The header fields that are known only when a block is submitted, such as its number and where the log ended
 * before it.
 */
export type BlockPosition = Omit<BlockHeader, keyof BodyInfo>;

type BodyInfo = Pick<
  BlockHeader,
  'entryCount' | 'runs' | 'hasConfiguration' | 'codec' | 'bodyLength' | 'rawLength' | 'bodyChecksum'
>;

/**
 * A block's entries, encoded and checksummed for storage. This expensive part does not depend on the block's
 * position in the log.
 */
export interface PackedBody {
  readonly info: BodyInfo;
  /**
   * The buffer of the whole log block: unfilled space for the header, followed by the encoded entries (the
   * body).
   */
  readonly bytes: Buffer;
}

/** A block that is ready to be stored. `bytes` holds the encoded header followed by the body. */
export interface SealedBlock {
  readonly header: BlockHeader;
  readonly bytes: Buffer;
}

/** Compresses a block body, or resolves to null if the body should be stored uncompressed. */
export type CompressBody = (
  raw: Buffer,
) => Promise<{ readonly codec: CodecName; readonly body: Uint8Array } | null>;

/** Allocates `length` uninitialized bytes for a block. */
export type BlockAllocator = (length: number) => Buffer;

/** Encodes entries without compression into one buffer, copying each payload once. */
export function packPlain(group: GroupId, entries: readonly Entry[], allocate?: BlockAllocator): PackedBody {
  return toPackedBody(entries, 'none', encodeBody(group, entries, allocate));
}

/**
 * Encodes entries into a block body and compresses it. The body stays uncompressed if `compress` resolves to
 * null.
 */
export async function packCompressed(
  group: GroupId,
  entries: readonly Entry[],
  compress: CompressBody,
): Promise<PackedBody> {
  const raw = encodeBody(group, entries);
  const { runs, rawLength, start } = raw;
  const compressed = await compress(raw.bytes.subarray(start));
  if (compressed === null) return toPackedBody(entries, 'none', raw);
  const { codec, body } = compressed;
  const bytes = Buffer.allocUnsafe(start + body.length);
  bytes.set(body, start);
  return toPackedBody(entries, codec, { runs, rawLength, start, bytes });
}

/**
 * Completes a block by writing its header in front of the already encoded entries. Call it only once per
 * body, because the header is written into the body's buffer.
 */
export function seal(blockPosition: BlockPosition, { info, bytes }: PackedBody, seed: number): SealedBlock {
  // Copy field by field: merging two objects with spread takes ten times as long and leaves the result in
  // V8's slow mode.
  const header: BlockHeader = {
    group: blockPosition.group,
    number: blockPosition.number,
    firstIndex: blockPosition.firstIndex,
    entryCount: info.entryCount,
    runs: info.runs,
    predecessor: blockPosition.predecessor,
    hardStateTerm: blockPosition.hardStateTerm,
    durableNumber: blockPosition.durableNumber,
    voidFrom: blockPosition.voidFrom,
    repairs: blockPosition.repairs,
    hasConfiguration: info.hasConfiguration,
    commitOffset: blockPosition.commitOffset,
    codec: info.codec,
    bodyLength: info.bodyLength,
    rawLength: info.rawLength,
    bodyChecksum: info.bodyChecksum,
  };
  writeHeader(bytes, header, seed);
  return { header, bytes };
}

/** Builds an uncompressed block. */
export function sealPlain({ entries, ...blockPosition }: BlockContent, seed: number): SealedBlock {
  return seal(blockPosition, packPlain(blockPosition.group, entries), seed);
}

/** Whether the body's length and checksum match the header. `block` holds both the header and the body. */
export function bodyIsIntact(header: BlockHeader, block: Buffer): boolean {
  const body = bodyOf(header, block);
  return body.length === header.bodyLength && crc32(body) === header.bodyChecksum;
}

/** Whether `bytes` hold exactly the block described by `header`, with both its header and its body intact. */
export function isIntactBlock({ header }: Pick<SealedBlock, 'header'>, bytes: Buffer, seed: number): boolean {
  const found = parseHeader(bytes, seed);
  if (!found.valid || found.header.group !== header.group || found.header.number !== header.number) {
    return false;
  }
  return found.header.bodyChecksum === header.bodyChecksum && bodyIsIntact(header, bytes);
}

/**
 * Decodes the entries of an intact block.
 *
 * @throws Error if the body is malformed despite a matching checksum, which means damage that the checksum
 *   missed.
 */
export async function readEntries(header: BlockHeader, block: Buffer, work: Work): Promise<Entry[]> {
  const stored = bodyOf(header, block);
  const raw = header.codec === 'none' ? stored : bufferOf(await decompress(header, stored, work));
  if (raw.length !== header.rawLength)
    throw new Error('the length of the block body does not match its header');
  const entries: Entry[] = [];
  let at = 0;
  let run = 0;
  for (let position = 0; position < header.entryCount; position += 1) {
    const index = header.firstIndex + position;
    while ((header.runs[run + 1]?.firstIndex ?? Number.POSITIVE_INFINITY) <= index) run += 1;
    if (at + ENTRY_HEAD_BYTES > raw.length) throw new Error(`the block body ends before entry ${index}`);
    const kind = kinds[raw.readUInt8(at)];
    const length = raw.readUInt32LE(at + 1);
    at += ENTRY_HEAD_BYTES;
    if (kind === undefined || at + length > raw.length) throw new Error(`entry ${index} is malformed`);
    const term: Term = header.runs[run]?.term ?? 0;
    entries.push(decodeEntryPayload(kind, index, term, raw.subarray(at, at + length)));
    at += length;
  }
  if (at !== raw.length) throw new Error('the block body has extra bytes after its last entry');
  return entries;
}

function bodyOf({ group, runs }: BlockHeader, block: Buffer): Buffer {
  return block.subarray(headerLength(group, runs.length));
}

function decompress({ codec, rawLength }: BlockHeader, stored: Buffer, work: Work): Promise<Uint8Array> {
  const compressor = codec === 'zstd' ? work.zstd : work.gzip;
  return compressor.decompress(stored, rawLength);
}

interface EncodedBody {
  readonly runs: readonly TermRun[];
  readonly rawLength: number;
  readonly bytes: Buffer;
  /**
   * The offset within `bytes` at which the block's encoded entries (its body) start, after the space for the
   * header.
   */
  readonly start: number;
}

function encodeBody(
  group: GroupId,
  entries: readonly Entry[],
  allocate: BlockAllocator = Buffer.allocUnsafe,
): EncodedBody {
  const payloads = entries.map(encodeEntryPayload);
  const runs = runsOf(entries);
  const start = headerLength(group, runs.length);
  const rawLength = bodyLengthOf(payloads);
  const bytes = allocate(start + rawLength);
  writeBody(bytes, start, entries, payloads);
  return { runs, rawLength, bytes, start };
}

function toPackedBody(
  entries: readonly Entry[],
  codec: CodecName,
  { runs, rawLength, bytes, start }: EncodedBody,
): PackedBody {
  const body = bytes.subarray(start);
  const info = {
    entryCount: entries.length,
    runs,
    hasConfiguration: entries.some(({ kind }) => kind === 'configuration'),
    codec,
    bodyLength: body.length,
    rawLength,
    bodyChecksum: crc32(body),
  };
  return { info, bytes };
}

function bodyLengthOf(payloads: readonly Uint8Array[]): number {
  let length = 0;
  for (const payload of payloads) length += ENTRY_HEAD_BYTES + payload.length;
  return length;
}

function writeBody(
  target: Buffer,
  start: number,
  entries: readonly Entry[],
  payloads: readonly Uint8Array[],
): void {
  let at = start;
  let position = 0;
  const view = new DataView(target.buffer, target.byteOffset, target.length);
  for (const entry of entries) {
    const payload = payloads[position] ?? new Uint8Array(0);
    position += 1;
    view.setUint8(at, kinds.indexOf(entry.kind));
    view.setUint32(at + 1, payload.length, true);
    target.set(payload, at + ENTRY_HEAD_BYTES);
    at += ENTRY_HEAD_BYTES + payload.length;
  }
}
