import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { type Disk, type DiskFile, nullWhenMissing } from '../../../platform/disk.ts';
import { isOutOfSpaceError } from '../../../platform/files/free-space.ts';
import { sizes } from '../../../platform/sizes.ts';
import type { GroupId } from '../../../raft/identity.ts';
import { bodyIsIntact, type SealedBlock } from '../format/block.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import type { PackedList } from '../packed-list.ts';
import type { Backend, BlockLocation, PinnedFile, Scan, ScannedBlock, ScanOptions } from './backend.ts';
import { scannedBlocks } from './block-rows.ts';
import { SegmentBytes } from './segment-bytes.ts';
import {
  asLost,
  checkIndexed,
  HeaderBuffer,
  numberIn,
  SEGMENT_NAME,
  SegmentIndexes,
} from './segment-index.ts';
import { type SegmentScan, scanSegment } from './segment-scan.ts';
import { DroppedGroups, SegmentUsers } from './segment-users.ts';
import { SharedReads } from './shared-reads.ts';
import { StrayBytes } from './stray-bytes.ts';
import { retryOnIoError } from './unreadable.ts';

interface Segment {
  readonly name: string;
  readonly file: DiskFile;
  /**
   * The length of the segment file in bytes, excluding the zeros preallocated at its end for future writes.
   */
  size: number;
  /**
   * The file offset up to which zeros were written in advance, so that later appends need not extend the
   * file.
   */
  zeroedTo: number;
  /** True if the zeros preallocated at the end of the segment file were left by an earlier process. */
  hasOldZeros: boolean;
  readonly users: SegmentUsers;
  /**
   * The headers of the segment's blocks, collected so that its index file can be written later. null if that
   * file already exists or the segment contains damaged bytes.
   */
  headers: HeaderBuffer | null;
  /**
   * True if the segment file had an index file (a list of its blocks) when the storage was opened. A segment
   * is indexed only once it is fully synced, and is never written again afterwards.
   */
  isIndexed: boolean;
  /**
   * True if the segment has corrupt bytes that cannot be attributed to any group. It is then never deleted,
   * to keep the evidence.
   */
  hasStrayDamage: boolean;
  readonly reads: Set<Promise<unknown>>;
  isDropped: boolean;
}

/**
 * A segment file is extended with preallocated zeros only if at least this many commits (synced writes) of
 * the current size fit in them. For fewer, writing the zeros costs more than it saves in later syncs.
 */
const COMMITS_AHEAD = 8;
/** A segment that has reached less than this share of its size is not ended for the sake of a quarantined log. */
const APART_SHARE_MIN = 1 / 256;

/**
 * Stores blocks in append-only segment files. Blocks are laid out back to back, each with its own length. One
 * commit is one buffer, one write and one sync. Nothing is ever appended after an unclean end: the next
 * commit goes to a new segment, so the remains of an interrupted write always stay at the end of a file.
 *
 * A small commit that extends the file also preallocates zeros, which later commits overwrite. Their syncs
 * then only have to flush data, not the file's length or extent map. Correctness does not depend on the
 * zeros: a sync makes any necessary metadata durable, and unwritten ranges read as zeros anyway. The zeros
 * are truncated when the segment is closed or the next one is started. Zeros left by a killed process are
 * truncated before the next commit.
 */
export class FilesBackend implements Backend {
  readonly copiesBlocks = true;
  readonly #disk: Disk;
  readonly #directory: string;
  /** The initial value of this storage's block checksums. */
  readonly #seed: number;
  readonly #segmentBytes: number;
  readonly #indexes: SegmentIndexes;
  readonly #segments: Segment[] = [];
  /** The names of the segment files that could not be read. They are never written to. */
  readonly #unreadable: string[] = [];
  /**
   * The names of the segment files that were flagged on disk as possibly damaged, but were read in full at
   * startup and found intact. `settle` clears their flags.
   */
  readonly #reverified: string[] = [];
  readonly #dropped = new DroppedGroups();
  readonly #sharedReads = new SharedReads((location) => this.read(location));
  /** The pending `close` calls of deleted segment files. */
  readonly #closing = new Set<Promise<void>>();
  /**
   * A reusable buffer for writing new blocks together with the zeros preallocated after them. It holds only
   * zeros between uses.
   */
  #zeros = Buffer.alloc(0);
  #lastName = 0;
  #needsSegment = true;
  /**
   * The byte range of the last commit (one write and sync) found on disk, which an earlier process may have
   * left unsynced. `settle` writes it again. null if there is none, or if it is known to be synced.
   */
  #lastCommit: { readonly segment: Segment; readonly from: number; readonly to: number } | null = null;

  /** @param segmentBytes - A new segment is started once the current one reaches this size. */
  constructor(disk: Disk, directory: string, seed: number, segmentBytes: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#seed = seed;
    this.#segmentBytes = segmentBytes;
    this.#indexes = new SegmentIndexes(disk, directory, seed);
  }

  async scan(options: ScanOptions): Promise<Scan> {
    const names = await this.#disk.list(this.#directory);
    const blocks = scannedBlocks();
    const stray = new StrayBytes();
    const reasons: string[] = [];
    for (const name of names.filter((one) => SEGMENT_NAME.test(one))) {
      const read = await retryOnIoError(() => this.#openSegment(name, options));
      if ('error' in read) {
        this.#unreadable.push(name);
        reasons.push(`${name} cannot be read, so its blocks are missing: ${read.error.message}`);
        const index = await this.#indexes.find(name, 0);
        if (index === null) stray.addStray('damaged');
        else for (const { header } of index.blocks) blocks.push(asLost(header));
        this.#needsSegment = true;
        continue;
      }
      const { segment, found } = read.value;
      this.#segments.push(segment);
      this.#recordScan(segment, found, blocks);
      recordStrays(found, stray);
      // Appends need a new segment if this one ends in a torn write, is damaged or has an index file. An
      // indexed segment was already followed by another, even if that is now lost, so it must never be
      // appended to.
      this.#needsSegment = !found.endsClean || segment.headers === null;
    }
    // Find the highest segment number ever used. Index files count too, so that the number of a lost segment
    // is not reused.
    this.#lastName = names.reduce((last, name) => Math.max(last, numberIn(name)), 0);
    return { blocks, stray, unreadable: reasons.length === 0 ? null : reasons.join('; ') };
  }

  /**
   * Makes the scanned data durable. It may exist only in the page cache: a killed process leaves unsynced
   * bytes there, and a failed sync may have marked them clean, so that another sync would do nothing. Only
   * the last commit can be affected, because each commit was synced before the next. Rewriting its bytes
   * makes them dirty again.
   */
  async settle(): Promise<void> {
    if (this.#lastCommit !== null) {
      const { segment, from, to } = this.#lastCommit;
      await segment.file.write(from, await segment.file.read(from, to - from));
      await segment.file.sync();
    }
    await this.#disk.syncDirectory(this.#directory);
    this.#indexes.removeOrphans();
    for (const name of this.#reverified) this.#indexes.clearSuspect(name);
    for (const segment of this.#segments.slice(0, -1)) await this.#finishSegment(segment);
  }

  async findMissingFile(): Promise<string | null> {
    const segments = [...this.#segments];
    const names = new Set(await this.#disk.list(this.#directory).catch(nullWhenMissing));
    return segments.find(({ name, isDropped }) => !isDropped && !names.has(name))?.name ?? null;
  }

  /** Moves the unreadable segment files to `folder`. Readable segments stay in place. */
  async quarantine(folder: string): Promise<void> {
    await this.#disk.makeDirectory(folder);
    for (const name of this.#unreadable) await this.#disk.rename(this.#path(name), `${folder}/${name}`);
    await this.#disk.syncDirectory(folder);
    await this.#disk.syncDirectory(this.#directory);
  }

  async append(blocks: readonly SealedBlock[], whileSyncing?: () => void): Promise<BlockLocation[]> {
    const segment = this.#activeSegment() ?? (await this.#beginSegment());
    const bytes = concatBlocks(blocks);
    // Remove the zeros that an earlier process preallocated at the end of the file instead of writing into
    // them, because the file length that it left may not be durable.
    if (segment.hasOldZeros) await truncateZeros(segment);
    await this.#write(segment, bytes);
    const syncing = segment.file.sync();
    // The blocks can be added to the segment's in-memory state before the sync completes: if the sync fails,
    // nothing more is appended, so that state no longer matters.
    const locations = recordAppended(segment, blocks);
    whileSyncing?.();
    await syncing;
    return locations;
  }

  async read({ container, offset, length }: BlockLocation): Promise<Buffer> {
    const segment = container as Segment;
    if (segment.isDropped) throw new Error(`segment ${segment.name} has been deleted`);
    const reading = segment.file.read(offset, length);
    segment.reads.add(reading);
    try {
      return bufferOf(await reading);
    } finally {
      segment.reads.delete(reading);
    }
  }

  readTogether(locations: readonly BlockLocation[]): Promise<Buffer[]> {
    return this.#sharedReads.fetch(locations);
  }

  async flagDamaged(location: BlockLocation): Promise<void> {
    const segment = location.container as Segment;
    // The last segment has no index file yet that could be flagged as suspect. Dropping its collected block
    // headers ensures that it gets none, even from an in-flight append, so the next open reads it in full and
    // finds the damage.
    segment.headers = null;
    if (!segment.isDropped) await this.#indexes.flagSuspect(segment.name);
  }

  async dropBelow(group: GroupId, number: number): Promise<void> {
    for (const { users } of this.#segments) users.dropBelow(group, number);
    await this.#removeUnneeded();
  }

  async dropGroup(group: GroupId, onGone: () => void): Promise<boolean> {
    this.#dropped.add(group, this.#segments.filter(({ users }) => users.drop(group)).length, onGone);
    await this.#removeUnneeded();
    return this.#segments.at(-1)?.users.isWorthEnding(this.#segments.length) === true;
  }

  /** Ends the last segment early, so that it can be deleted along with the blocks of dropped groups. */
  async commitDrops(): Promise<void> {
    await this.#beginSegment();
    await this.#removeUnneeded();
  }

  async setApart(group: GroupId): Promise<void> {
    const last = this.#segments.at(-1);
    if (last?.users.highest.has(group) && last.size >= this.#segmentBytes * APART_SHARE_MIN)
      await this.#beginSegment();
  }

  async #removeUnneeded(): Promise<void> {
    const isDead = ({ hasStrayDamage, users }: Segment): boolean =>
      !hasStrayDamage && users.highest.size === 0;
    // The last segment file is never deleted, even if no group needs its blocks: appends go there, and its
    // name prevents segment numbers from being reused.
    const dead = this.#segments.slice(0, -1).filter(isDead);
    for (const segment of dead) {
      this.#segments.splice(this.#segments.indexOf(segment), 1);
      segment.isDropped = true;
      this.#closeAfterReads(segment);
      this.#indexes.remove(segment.name);
      await this.#disk.remove(this.#path(segment.name));
    }
    if (dead.length > 0) await this.#disk.syncDirectory(this.#directory);
    for (const { users } of dead) this.#dropped.segmentDeleted(users);
  }

  /**
   * Returns the segment files that cannot be deleted because some groups still need blocks in them, although
   * other groups no longer do. The last two segments are skipped: the last is still being written, and an
   * active group may be about to compact away its blocks in the one before. That one is included if
   * a dropped group waits for it.
   */
  pinnedFiles(): PinnedFile[] {
    const isLastButOneDue = (this.#segments.at(-2)?.users.dropped.size ?? 0) > 0;
    return this.#segments
      .slice(0, isLastButOneDue ? -1 : -2)
      .filter(({ users, hasStrayDamage }) => users.isPartlyObsolete && !hasStrayDamage)
      .map(({ users, size }) => ({ bytes: size + users.allowanceBytes, highest: users.highest }));
  }

  /** Closes every segment file, even if closing some of them fails. */
  async close(): Promise<void> {
    await this.#indexes.idle();
    const closed = await Promise.allSettled([
      ...this.#closing,
      ...this.#segments.splice(0).map((segment) => closeSegment(segment)),
    ]);
    const failed = closed.find(({ status }) => status === 'rejected');
    if (failed?.status === 'rejected') throw failed.reason;
  }

  async erase(): Promise<void> {
    for (const name of await this.#disk.list(this.#directory)) {
      if (numberIn(name) > 0) await this.#disk.remove(this.#path(name));
    }
    await this.#disk.syncDirectory(this.#directory);
  }

  /**
   * Lists a segment's blocks from its index file if that can be trusted, and otherwise by reading the
   * segment.
   */
  async #scanOrUseIndex(segment: Segment, { isFullScan }: ScanOptions): Promise<SegmentScan> {
    const { name, file, size } = segment;
    const index = await this.#indexes.find(name, size);
    if (index === null) {
      const headers = new HeaderBuffer();
      const found = await scanSegment(await SegmentBytes.open(file, size), this.#seed, (header, block) =>
        headers.add(header, block),
      );
      segment.hasOldZeros = found.end < size;
      segment.zeroedTo = size;
      segment.size = found.end;
      const isIntact = found.strays.length === 0 && isAllIntact(found);
      // An index file would list all of the segment's blocks as intact. A segment with damaged bytes
      // therefore gets none (its headers are not kept), and is read in full on every open.
      segment.headers = isIntact ? headers : null;
      return found;
    }
    segment.isIndexed = true;
    const { blocks, isSuspect } = index;
    if (!isFullScan && !isSuspect && (await this.#configurationsAreIntact(segment, blocks)))
      return checkIndexed(blocks, null, this.#seed);
    const found = await checkIndexed(blocks, await SegmentBytes.open(file, size), this.#seed);
    if (isSuspect && isAllIntact(found)) this.#reverified.push(name);
    return found;
  }

  /**
   * Whether the blocks that contain configuration entries are intact. They are checked during the scan
   * because opening a log reads them, and would fail on a damaged one before it could be repaired.
   */
  async #configurationsAreIntact({ file }: Segment, blocks: Iterable<StoredBlock>): Promise<boolean> {
    for (const { header, location } of blocks) {
      if (!header.hasConfiguration) continue;
      if (!bodyIsIntact(header, bufferOf(await file.read(location.offset, location.length)))) return false;
    }
    return true;
  }

  /**
   * Writes the bytes at the end of the segment. A small write that extends the file also preallocates zeros
   * after it, to make later syncs cheaper. The caller must sync afterwards.
   */
  #write(segment: Segment, bytes: Buffer): Promise<void> {
    const { file, size, zeroedTo } = segment;
    const end = size + bytes.length;
    const ahead = Math.min(this.#disk.zerosAheadBytes ?? 0, this.#segmentBytes - end);
    const isSmall =
      bytes.length <= sizes.preallocatingCommitBytesMax && bytes.length * COMMITS_AHEAD <= ahead;
    if (end <= zeroedTo || !isSmall) return file.write(size, bytes);
    segment.zeroedTo = end + ahead;
    return this.#writeWithZeros(segment, bytes);
  }

  async #writeWithZeros({ file, size, zeroedTo }: Segment, bytes: Buffer): Promise<void> {
    if (this.#zeros.length < zeroedTo - size) this.#zeros = Buffer.alloc(zeroedTo - size);
    this.#zeros.set(bytes);
    try {
      await file.write(size, this.#zeros.subarray(0, zeroedTo - size));
    } catch (error) {
      // If the disk is full, retry without the preallocated zeros: the blocks alone may still fit.
      if (!isOutOfSpaceError(error)) throw error;
      await file.write(size, bytes);
    } finally {
      this.#zeros.fill(0, 0, bytes.length);
    }
  }

  /**
   * Removes the zeros preallocated at the end of a segment, and writes its index file. Call it only once the
   * segment is durable and the next segment exists.
   */
  async #finishSegment(segment: Segment): Promise<void> {
    await truncateZeros(segment);
    const { name, headers, size } = segment;
    if (headers !== null) this.#indexes.write(name, headers.bytes, size);
    segment.headers = null;
  }

  /**
   * Closes a deleted segment's file in the background once its pending reads finish. Closing earlier could
   * let another file reuse the descriptor.
   */
  #closeAfterReads({ file, reads }: Segment): void {
    const closing = Promise.allSettled([...reads])
      .then(() => file.close())
      // Ignore a failure to close the segment file. It is harmless, because the file is being deleted.
      .catch(() => {})
      .finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }

  async #openSegment(name: string, options: ScanOptions): Promise<{ segment: Segment; found: SegmentScan }> {
    const file = await this.#disk.open(this.#path(name));
    try {
      const segment = makeSegment(name, file, await file.size());
      return { segment, found: await this.#scanOrUseIndex(segment, options) };
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
  }

  #recordScan(segment: Segment, found: SegmentScan, blocks: PackedList<ScannedBlock>): void {
    segment.hasStrayDamage = found.strays.some(({ stray }) => stray === 'damaged');
    for (const block of found.blocks) {
      const { group, number } = block.intact ? block.header : block;
      segment.users.add(group, Math.max(number, segment.users.highest.get(group) ?? 0));
      if (!block.intact) {
        blocks.push(block);
        continue;
      }
      const { header } = block;
      const { offset, length } = block.location;
      blocks.push({ intact: true, header, location: { container: segment, offset, length } });
      const from = Math.max(0, offset - header.commitOffset);
      this.#lastCommit = segment.isIndexed ? null : { segment, from, to: offset + length };
    }
  }

  /** Returns the last segment if it can still be appended to, and null otherwise. */
  #activeSegment(): Segment | null {
    const last = this.#segments.at(-1);
    if (last === undefined || this.#needsSegment || last.size >= this.#segmentBytes) return null;
    return last;
  }

  async #beginSegment(): Promise<Segment> {
    const last = this.#segments.at(-1);
    this.#lastName += 1;
    const name = `${String(this.#lastName).padStart(12, '0')}.blocks`;
    const file = await this.#disk.open(this.#path(name), { create: true, exclusive: true });
    await this.#disk.syncDirectory(this.#directory);
    const segment = makeSegment(name, file, 0);
    segment.headers = new HeaderBuffer();
    if (last !== undefined) await this.#finishSegment(last);
    this.#segments.push(segment);
    this.#needsSegment = false;
    return segment;
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

function makeSegment(name: string, file: DiskFile, size: number): Segment {
  const [users, reads] = [new SegmentUsers(), new Set<Promise<unknown>>()];
  const known = {
    zeroedTo: 0,
    hasOldZeros: false,
    headers: null,
    isIndexed: false,
    hasStrayDamage: false,
    isDropped: false,
  };
  return { name, file, size, users, reads, ...known };
}

function concatBlocks(blocks: readonly SealedBlock[]): Buffer {
  const first = blocks[0];
  return blocks.length === 1 && first !== undefined
    ? first.bytes
    : Buffer.concat(blocks.map(({ bytes }) => bytes));
}

function recordAppended(segment: Segment, blocks: readonly SealedBlock[]): BlockLocation[] {
  return blocks.map(({ header, bytes }) => {
    const location = { container: segment, offset: segment.size, length: bytes.length };
    segment.size += bytes.length;
    segment.users.add(header.group, header.number);
    segment.headers?.add(header, bytes);
    return location;
  });
}

async function truncateZeros(segment: Segment): Promise<void> {
  const { file, size, zeroedTo } = segment;
  if (zeroedTo > size) await file.truncate(size);
  segment.zeroedTo = 0;
  segment.hasOldZeros = false;
}

async function closeSegment(segment: Segment): Promise<void> {
  // Remove the zeros that this process preallocated at the end of the file; a failure to do so is harmless.
  // Zeros left by an earlier process are kept, so that a read-only open changes nothing.
  if (segment.zeroedTo > segment.size && !segment.hasOldZeros) await truncateZeros(segment).catch(() => {});
  await segment.file.close();
}

/**
 * Passes what was found in a segment file to `stray`, in file order: each intact block, and each range of
 * bytes that belongs to no identifiable block. From that order, `stray` works out which groups may have lost
 * their last block.
 */
function recordStrays({ blocks, strays }: SegmentScan, stray: StrayBytes): void {
  let next = 0;
  for (const block of blocks) {
    if (!block.intact) continue;
    for (let one = strays[next]; one && one.offset <= block.location.offset; one = strays[++next])
      stray.addStray(one.stray);
    stray.addIntactBlock(block.header.group);
  }
  for (const one of strays.slice(next)) stray.addStray(one.stray);
}

const isAllIntact = ({ blocks }: SegmentScan): boolean => !blocks.filter((one) => !one.intact).next().value;
