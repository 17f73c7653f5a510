import { sizes } from '../../../platform/sizes.ts';
import { bodyIsIntact } from '../format/block.ts';
import { type BlockHeader, blockMagic, headerLengthMin, parseHeader } from '../format/block-header.ts';
import type { PackedList } from '../packed-list.ts';
import type { Stray } from '../recovery/recover.ts';
import type { ScannedBlock } from './backend.ts';
import { scannedBlocks } from './block-rows.ts';
import type { SegmentBytes } from './segment-bytes.ts';

/** The size of a sector, the unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/** The offset of the header length field within a block header. */
const HEADER_LENGTH_AT = 8;
/**
 * An upper bound on the length of a block header. Reaching it would take a block with 65,000 different terms.
 */
const HEADER_BYTES_MAX = 1024 * 1024;

/** The result of scanning one segment file. */
export interface SegmentScan {
  /** The locations of these blocks have no container yet. */
  readonly blocks: PackedList<ScannedBlock>;
  /**
   * The byte ranges of the segment file that hold invalid data and belong to no identifiable log block, in
   * file order.
   */
  readonly strays: readonly { readonly offset: number; readonly stray: Stray }[];
  /** True if the segment is empty or its last write is intact, so that more blocks may be appended to it. */
  readonly endsClean: boolean;
}

/** The result of scanning a segment's actual bytes rather than its index file. */
export interface ReadSegment extends SegmentScan {
  /**
   * The offset at which the next blocks are appended, provided the segment's last write is intact
   * (`endsClean`). Only preallocated zeros can follow it.
   */
  readonly end: number;
}

/** A non-empty range of invalid bytes between intact blocks, or after the last one. */
interface Gap {
  readonly from: number;
  readonly to: number;
  readonly isLast: boolean;
  /**
   * The damaged block whose header is at the start of this range of invalid bytes, or null if no valid header
   * is there.
   */
  readonly identified: { readonly header: BlockHeader; readonly end: number } | null;
}

/**
 * Finds every intact block in a segment. After invalid bytes it searches for the next block magic, so that
 * damage does not hide later blocks. Only the lengths of intact blocks are trusted.
 *
 * An interrupted write can only affect the last commit of a segment, and is recognizable: the file ends too
 * early, or an unwritten sector reads as zeros. A gap before the last commit was synced before that commit
 * was written, so it is damage whatever it looks like.
 *
 * Preallocated zeros may follow the last commit (see `FilesBackend`). They are neither a gap nor part of a
 * preceding gap. Otherwise any damage in the last commit would look like a torn write.
 *
 * @param onIntact - Called with each intact block while its bytes are in memory.
 */
export async function scanSegment(
  bytes: SegmentBytes,
  seed: number,
  onIntact: (header: BlockHeader, block: Buffer) => void = () => {},
): Promise<ReadSegment> {
  const blocks = scannedBlocks();
  const gaps: Gap[] = [];
  let lastCommit = 0;
  let at = 0;
  while (at < bytes.size) {
    const parsed = parseHeader(
      bytes.cached(at, HEADER_BYTES_MAX) ?? (await bytes.load(at, HEADER_BYTES_MAX)),
      seed,
    );
    const end = parsed.valid ? at + parsed.length + parsed.header.bodyLength : at;
    if (parsed.valid && end <= bytes.size) {
      const block = bytes.cached(at, end - at) ?? (await bytes.load(at, end - at));
      if (bodyIsIntact(parsed.header, block)) {
        blocks.push({
          intact: true,
          header: parsed.header,
          location: { container: null, offset: at, length: end - at },
        });
        onIntact(parsed.header, block);
        lastCommit = at - parsed.header.commitOffset;
        at = end;
        continue;
      }
    }
    const next = await nextMagic(bytes, at + 1);
    const isLast = next === bytes.size;
    const to = isLast ? await endOfWritten(bytes, at) : next;
    if (to === at) break;
    gaps.push({ from: at, to, isLast, identified: parsed.valid ? { header: parsed.header, end } : null });
    at = next;
  }
  const strays: { offset: number; stray: Stray }[] = [];
  for (const gap of gaps) {
    const torn = gap.from >= lastCommit && (await looksTorn(bytes, gap));
    if (gap.identified !== null) {
      const { group, number } = gap.identified.header;
      blocks.push({ intact: false, group, number, torn });
    } else if (!isInsideIdentifiedBlock(gap, gaps)) {
      strays.push({ offset: gap.from, stray: torn ? 'torn' : 'damaged' });
    }
  }
  return { blocks, strays, endsClean: gaps.every(({ from }) => from < lastCommit), end: at };
}

/**
 * Returns the offset, at or after `from`, of the next occurrence of the magic bytes that start every log
 * block. Returns the file size if there is none.
 */
async function nextMagic(bytes: SegmentBytes, from: number): Promise<number> {
  for (let at = from; at < bytes.size;) {
    const piece =
      bytes.cached(at, sizes.segmentSearchBytes) ?? (await bytes.load(at, sizes.segmentSearchBytes));
    const found = piece.indexOf(blockMagic);
    if (found !== -1) return at + found;
    // Let consecutive search ranges overlap, because the magic bytes that start a block may straddle their
    // boundary.
    at += Math.max(1, piece.length - blockMagic.length + 1);
  }
  return bytes.size;
}

/** Returns the end of the last sector after `from` that is not all zeros, or `from` if there is none. */
async function endOfWritten(bytes: SegmentBytes, from: number): Promise<number> {
  let end = from;
  for (let at = from; at < bytes.size;) {
    const piece =
      bytes.cached(at, sizes.segmentSearchBytes) ?? (await bytes.load(at, sizes.segmentSearchBytes));
    // Most pieces are preallocated space, which one native comparison rules out.
    if (Buffer.compare(piece, new Uint8Array(piece.length)) !== 0)
      end = at + piece.findLastIndex((byte) => byte !== 0) + 1;
    at += piece.length;
  }
  return end === from ? from : Math.min(bytes.size, Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES);
}

/**
 * Whether a range of invalid bytes starts inside a damaged block whose header is readable, and so is just
 * part of that block. That happens when a command's payload contains the magic bytes that mark the start of a
 * block.
 */
function isInsideIdentifiedBlock(gap: Gap, gaps: readonly Gap[]): boolean {
  return gaps.some(
    ({ from, identified }) => identified !== null && from < gap.from && gap.from < identified.end,
  );
}

async function looksTorn(bytes: SegmentBytes, { from, to, isLast, identified }: Gap): Promise<boolean> {
  const end = identified === null ? to : identified.end;
  if (end > bytes.size || (await hasUnwrittenSector(bytes, from, end))) return true;
  if (identified !== null || !isLast) return false;
  return headerIsTruncated(
    bytes.cached(from, headerLengthMin) ?? (await bytes.load(from, headerLengthMin)),
    to - from,
  );
}

/** Whether any sector in the range, or the part of it that lies within the range, is all zeros. */
async function hasUnwrittenSector(bytes: SegmentBytes, from: number, to: number): Promise<boolean> {
  for (let sector = from - (from % SECTOR_BYTES); sector < to; sector += SECTOR_BYTES) {
    const start = Math.max(sector, from);
    const length = Math.min(sector + SECTOR_BYTES, to) - start;
    const part = bytes.cached(start, length) ?? (await bytes.load(start, length));
    if (part.every((byte) => byte === 0)) return true;
  }
  return false;
}

/**
 * Whether the last `length` bytes of a segment start like a block header but are too few to hold it. `rest`
 * is the beginning of those bytes.
 */
function headerIsTruncated(rest: Buffer, length: number): boolean {
  const start = rest.subarray(0, blockMagic.length);
  if (!start.equals(blockMagic.slice(0, start.length))) return false;
  return length < headerLengthMin || rest.readUInt32LE(HEADER_LENGTH_AT) > length;
}
