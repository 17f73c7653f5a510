import { dirname } from 'node:path';
import { sha256 } from '../../../platform/bytes/digest.ts';
import { type Disk, type DiskFile, nullWhenMissing } from '../../../platform/disk.ts';
import { sizes } from '../../../platform/sizes.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { type SnapshotMeta, sameSnapshot } from '../../../raft/log/snapshot.ts';
import type { LogPosition, SnapshotStorage } from '../../contract.ts';
import { SnapshotDamaged, SnapshotMismatch, StorageFailed } from '../../errors.ts';
import type { GroupSpace } from '../../local-files.ts';
import {
  type ExpectedContent,
  rangeWithin,
  refuseLongerContent,
  refuseOtherContent,
  type SnapshotRange,
} from '../../snapshot-validation.ts';
import { encodeRecord } from '../format/record.ts';
import { isDiskFull } from '../refusals.ts';
import type { SpaceWatch } from '../space-watch.ts';
import {
  type ContentChecksums,
  checkSnapshot,
  contentOffset,
  isSnapshotName,
  isTempSnapshotName,
  parseSnapshotName,
  readSnapshotRecord,
  type SnapshotPosition,
  snapshotName,
} from './snapshot-format.ts';
import { claimRoom } from './snapshot-room.ts';
import { SnapshotSizes } from './snapshot-sizes.ts';

/**
 * Stores a group's snapshots, one file each. It retains the newest, and any that are held or in use. While the disk has ample
 * room, it also retains two *spares*: the oldest at or above the compaction point, and the one read most recently.
 *
 * A file has reserved space for the metadata record, followed by the content. The content is streamed to a
 * temporary file, then the record with size and digest is written, the file is synced and renamed, and the
 * folder is synced. Temporary files, and files that do not match their record or digest, are ignored.
 *
 * Range reads are verified only for snapshots that were fully verified since the storage was opened: the
 * latest one, and those written since. If `latest` was allowed to skip that, the first read does it. For the others, the receiver checks the digest of the assembled
 * content.
 */
export class SnapshotFiles implements SnapshotStorage, GroupSpace {
  snapshotsInUse: GroupSpace['snapshotsInUse'] = () => [];
  keptFreeBytes = 0;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #seed: number;
  readonly #failure: () => StorageFailed | null;
  readonly #space: () => SpaceWatch | null;
  readonly #sizes = new SnapshotSizes();
  /** The older snapshots that the latest deletion has left, or null before the first. */
  #older: readonly string[] | null = null;
  /** The newest snapshot known to be intact. */
  #verified: SnapshotMeta | null = null;
  /**
   * The position, taken from the file name, of the newest damaged snapshot that is newer than the latest
   * intact one.
   */
  #damagedAhead: LogPosition | null = null;
  /**
   * For each verified snapshot, by file name, the checksums of its content in fixed-size pieces. Range reads
   * are checked against them.
   */
  readonly #sums = new Map<string, { readonly meta: SnapshotMeta; readonly sums: ContentChecksums }>();
  /** The snapshot that `latest` returned unverified, and its verification once a read has started that. */
  #deferred: { readonly meta: SnapshotMeta; found?: Promise<Verdict> | undefined } | null = null;
  /** The highest durable compaction point passed to `dropBelow`. */
  #floor: Index = 0;
  /**
   * The file name of the most recently read snapshot. Newer snapshots do not cause its deletion, because it
   * may be in transfer to a follower.
   */
  #lastRead: string | null = null;
  readonly #held = new Set<{ readonly name: string }>();
  /**
   * The snapshot writes that have not resolved yet. Their files are exempt from the deletion of old
   * snapshots.
   */
  readonly #writes = new Set<{ readonly name: string }>();
  #pruning: Promise<void> = Promise.resolve();
  #folderIsDurable = false;
  #cleared: Promise<void> | null = null;
  #tempCount = 0;
  /** The temporary files that have been neither renamed nor deleted, each with the function that closes it. */
  readonly #unfinished = new Map<string, () => Promise<void>>();
  /**
   * Counts the renames of snapshot files. The folder needs a sync while this exceeds `#durableRenames`. It
   * starts at 1 because an earlier process may have left an unsynced rename.
   */
  #renames = 1;
  #durableRenames = 0;
  readonly #inFlight = new Set<Promise<unknown>>();

  /** `options.failure` returns the error to reject with once the storage has failed or is closed. */
  constructor(
    disk: Disk,
    options: {
      readonly directory: string;
      /** The initial value of this storage's record checksums. */
      readonly seed: number;
      readonly failure: () => StorageFailed | null;
      /** Returns the watch on the disk's free space. Without one, the space counts as unlimited. */
      readonly space?: () => SpaceWatch | null;
    },
  ) {
    this.#disk = disk;
    this.#directory = options.directory;
    this.#seed = options.seed;
    this.#failure = options.failure;
    this.#space = options.space ?? (() => null);
  }

  /** Returns the free space of the disk as it was last measured. */
  #freeBytes(): number {
    return this.#space()?.last?.freeBytes ?? Number.POSITIVE_INFINITY;
  }

  get groupSpace(): GroupSpace {
    return this;
  }

  get snapshotBytes(): number {
    return this.#sizes.totalBytes;
  }

  get neededSnapshotBytes(): number {
    const latest = this.#verified ?? this.#deferred?.meta;
    const metas = [...this.snapshotsInUse(), ...(latest ? [latest] : [])];
    const held = [...this.#held].map(({ name }) => name);
    return this.#sizes.bytesOf([...metas.map(snapshotName), ...held, ...this.#keptSpares]);
  }

  /** The older snapshots that `dropSpares` leaves. Nothing may wait for their space. */
  get #keptSpares(): readonly string[] {
    const [newest, older] = [this.#verified && snapshotName(this.#verified), this.#older ?? []];
    return older.filter((name) => newest === null || this.#sizes.maySpare(name, newest, this.#freeBytes()));
  }

  /** Deletes the spare snapshots if the disk has no ample room for them. Never rejects. */
  async dropSpares(): Promise<void> {
    const freeBytes = this.#freeBytes();
    if (this.#verified === null || freeBytes === Number.POSITIVE_INFINITY) return;
    const newest = snapshotName(this.#verified);
    if (!this.#older?.every((name) => this.#sizes.maySpare(name, newest, freeBytes)))
      await this.#prune().catch(() => {});
  }

  async latest(options?: { readonly coveredIndex: Index }): Promise<SnapshotMeta | null> {
    this.#damagedAhead = null;
    if (!(await this.#prepare())) return null;
    for (const name of (await this.#names()).reverse()) {
      if (this.#verified !== null && snapshotName(this.#verified) === name) return this.#verified;
      const isCovered =
        options !== undefined && (parseSnapshotName(name)?.index ?? 0) <= options.coveredIndex;
      const claimed = isCovered ? await this.#claimedBy(name) : null;
      if (claimed !== null) {
        this.#deferred = { meta: claimed };
        return claimed;
      }
      const meta = await this.#verify(name);
      if (meta === 'changed') this.#damagedAhead ??= parseSnapshotName(name);
      if (meta === 'missing' || meta === 'changed') continue;
      this.#verified = meta;
      return meta;
    }
    return null;
  }

  /**
   * The position of a damaged snapshot newer than the one that `latest` last returned, or null if there is
   * none.
   */
  get damagedAhead(): LogPosition | null {
    return this.#damagedAhead;
  }

  async read(meta: SnapshotMeta, range: SnapshotRange): Promise<Uint8Array> {
    const { offset, length } = rangeWithin(range, meta.size);
    const name = snapshotName(meta);
    // The most recently read snapshot is protected from deletion. One pinned with `hold` is protected anyway,
    // so reading it does not displace the previous one.
    if (![...this.#held].some((hold) => hold.name === name)) this.#lastRead = name;
    if (length > 0 && this.#deferred !== null) await this.#verifyDeferred(meta);
    const file = await this.#openIfThere(name);
    if (file === null) throw new SnapshotMismatch(`${this.#path(name)} is no longer retained`);
    return withFile(file, async () => {
      if (!(await this.#isFileOf(file, meta))) {
        throw new SnapshotMismatch(`${this.#path(name)} is not the snapshot with digest ${meta.digest}`);
      }
      return this.#readContent(file, meta, { offset, length });
    });
  }

  /** Verifies the snapshot in full if `latest` did not. Concurrent and later reads share the outcome. */
  async #verifyDeferred(meta: SnapshotMeta): Promise<void> {
    const deferred = this.#deferred;
    if (deferred === null || !sameSnapshot(deferred.meta, meta)) return;
    const name = snapshotName(meta);
    deferred.found ??= this.#verify(name).catch((error: unknown) => {
      deferred.found = undefined;
      throw error;
    });
    const found = await deferred.found;
    if (found === 'changed') throw new SnapshotDamaged(`${this.#path(name)} does not match its digest`);
    if (this.#deferred !== deferred) return;
    this.#deferred = null;
    if (found !== 'missing') this.#verified ??= found;
    void this.dropSpares();
  }

  /** Returns the metadata record of a snapshot file without reading the content, or null if it is not valid. */
  async #claimedBy(name: string): Promise<SnapshotMeta | null> {
    const file = await this.#openIfThere(name);
    const meta = file === null ? null : await withFile(file, () => this.#recordOf(file));
    if (meta === null || snapshotName(meta) !== name) return null;
    this.#sizes.set(name, meta.size);
    return meta;
  }

  async #readContent(file: DiskFile, meta: SnapshotMeta, range: SnapshotRange): Promise<Uint8Array> {
    const { offset, length } = range;
    const name = snapshotName(meta);
    const known = this.#sums.get(name);
    const sums = known !== undefined && sameSnapshot(known.meta, meta) ? known.sums : null;
    const wider = length === 0 || sums === null ? range : sums.alignRange(range);
    const bytes = await this.#step(`reading ${name}`, () =>
      file.read(contentOffset(meta) + wider.offset, wider.length),
    );
    const first = offset - wider.offset;
    const isComplete = bytes.length >= first + length;
    const isIntact = sums === null || (bytes.length === wider.length && sums.match(wider.offset, bytes));
    if (isComplete && isIntact) return bytes.subarray(first, first + length);
    // Forget that this snapshot was found intact, so that the next call to `latest` reads and verifies it in
    // full again.
    if (this.#verified !== null && sameSnapshot(this.#verified, meta)) this.#verified = null;
    throw new SnapshotDamaged(
      isComplete
        ? `${this.#path(name)} was corrupted after it was written, in or near bytes ${offset} to ${offset + length} of its content`
        : `${this.#path(name)} ends before byte ${offset + length} of its content`,
    );
  }

  async hold(meta: SnapshotMeta): Promise<() => void> {
    const hold = { name: snapshotName(meta) };
    this.#held.add(hold);
    const release = (): void => {
      // Delete snapshots that are no longer needed, in the background. Files that cannot be deleted now are
      // deleted on a later attempt.
      if (this.#held.delete(hold)) this.#prune().catch(() => {});
    };
    try {
      // A deletion of old snapshots that started before this `hold` call may still remove the file, so wait
      // for it. If the file exists afterwards, it will stay.
      await this.#pruning.catch(() => {});
      await this.read(meta, { offset: 0, length: 0 });
    } catch (error) {
      release();
      throw error;
    }
    return release;
  }

  async write(
    at: SnapshotPosition,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    expected?: ExpectedContent,
  ): Promise<SnapshotMeta> {
    const write = { name: snapshotName(at) };
    this.#writes.add(write);
    try {
      const meta = await this.#write(write.name, { at, chunks, expected });
      if (this.#verified !== null && snapshotName(this.#verified) >= write.name) return meta;
      this.#verified = meta;
      await this.#prune();
      return meta;
    } finally {
      this.#writes.delete(write);
    }
  }

  /** Deletes the snapshots below a newly durable compaction point, but never the only intact one. */
  async dropBelow(index: Index): Promise<void> {
    this.#floor = Math.max(this.#floor, index);
    await this.#prune();
  }

  /**
   * Resolves when the disk operations in flight have settled. No new ones start once the storage has failed.
   */
  async idle(): Promise<void> {
    await Promise.allSettled([...this.#inFlight]);
  }

  /**
   * Like `idle`, and then deletes the files of the writes that the storage's failure has interrupted. The next
   * open would be too late: it waits for the command in progress, which may be waiting for their space.
   */
  async close(): Promise<void> {
    await this.idle();
    for (const [name, close] of this.#unfinished) {
      // The write may be waiting for a chunk. An open file keeps its space, and on Windows it cannot be deleted.
      await close().catch(() => {});
      await this.#disk.remove(this.#path(name)).catch(() => {});
    }
  }

  /**
   * Deletes the remains of interrupted writes, and syncs file names that an earlier process may have left
   * only in the page cache, because a compaction point may come to rely on them.
   *
   * @returns whether the snapshot folder exists.
   */
  async #prepare(): Promise<boolean> {
    if ((await this.#list()) === null) return false;
    this.#cleared ??= this.#removeLeftovers();
    try {
      await this.#cleared;
    } catch (error) {
      this.#cleared = null;
      throw error;
    }
    if (this.#durableRenames < this.#renames) await this.#syncNames();
    return true;
  }

  async #makeFolder(): Promise<void> {
    if (this.#folderIsDurable) return;
    await this.#step('creating the folder', async () => {
      await this.#disk.makeDirectory(this.#directory);
      await this.#disk.syncDirectory(dirname(this.#directory));
    });
    this.#folderIsDurable = true;
  }

  async #removeLeftovers(): Promise<void> {
    for (const name of (await this.#list()) ?? []) if (isTempSnapshotName(name)) await this.#remove(name);
  }

  async #syncNames(): Promise<void> {
    const renames = this.#renames;
    await this.#step('syncing the folder', () => this.#disk.syncDirectory(this.#directory));
    this.#durableRenames = Math.max(this.#durableRenames, renames);
  }

  async #createTemporary(name: string): Promise<{ file: DiskFile; close: () => Promise<void> }> {
    const file = await this.#disk.open(this.#path(name), { create: true });
    let closing: Promise<void> | null = null;
    const close = (): Promise<void> => {
      closing ??= file.close();
      return closing;
    };
    this.#unfinished.set(name, close);
    return { file, close };
  }

  async #write(name: string, content: NewContent): Promise<SnapshotMeta> {
    await this.#makeFolder();
    await this.#prepare();
    await this.dropSpares();
    this.#tempCount += 1;
    const tempName = `${name}.${this.#tempCount}.new`;
    let meta: SnapshotMeta;
    try {
      const { file, close } = await this.#step(`opening ${tempName}`, () => this.#createTemporary(tempName));
      meta = await this.#stream(file, tempName, content).finally(close);
      await this.#rename(tempName, name);
      this.#unfinished.delete(tempName);
      this.#sizes.noteRenamed(tempName, name);
    } catch (error) {
      // Delete the temporary file of the failed write. If that fails too, `close` or the next open does it.
      await this.#remove(tempName).then(
        () => this.#unfinished.delete(tempName),
        () => {},
      );
      if (isDiskFull(error)) {
        await this.#makeRoom().catch(() => {});
        // The latest measurement includes the files that are now gone.
        void this.#space()?.measure();
      }
      throw error;
    }
    await this.#syncNames();
    const found = await this.#verify(name);
    if (found === 'changed') {
      throw new StorageFailed(`${this.#path(name)} does not read back as it was written`);
    }
    if (found === 'missing' || found.digest !== meta.digest) {
      throw new SnapshotMismatch(
        `${this.#path(name)} was removed right after it was written: the log was compacted beyond it, or another snapshot replaced it`,
      );
    }
    return meta;
  }

  /**
   * Deletes the spare snapshots. They are otherwise deleted after the next snapshot, which they may keep
   * from fitting. The newest one is verified first, and covers all that they do.
   */
  async #makeRoom(): Promise<void> {
    if (this.#deferred !== null) await this.#verifyDeferred(this.#deferred.meta);
    await this.#prune(true);
  }

  /**
   * Deletes the snapshots that are no longer needed. Calls run one after another, because two at once could
   * try to delete the same file.
   */
  #prune(isFull = false): Promise<void> {
    this.#pruning = this.#pruning.catch(() => {}).then(() => this.#removeSuperfluous(isFull));
    return this.#pruning;
  }

  /**
   * Deletes the unneeded snapshots older than the newest verified one, which is durable. Nothing is deleted
   * while the compaction point is beyond the verified snapshot, because a newer one must then exist.
   */
  async #removeSuperfluous(isFull: boolean): Promise<void> {
    // Decide what to delete from the newest snapshot already known to be intact. Looking for a newer one
    // would mean reading a whole snapshot to verify it.
    const good = this.#verified;
    if (good === null || good.index < this.#floor) return;
    const newest = snapshotName(good);
    const floor = snapshotName({ index: this.#floor, term: 0 });
    const older = (await this.#names()).filter((name) => name < newest);
    const spares = isFull ? [] : [older.find((name) => name >= floor), this.#lastRead];
    const left: string[] = [];
    for (const name of older) {
      const isSpare = name >= floor && spares.includes(name) && (await this.#maySpare(name, newest));
      const isInUse = name >= floor && this.snapshotsInUse().some((meta) => snapshotName(meta) === name);
      const isHeld = [...this.#held, ...this.#writes].some((one) => one.name === name);
      if (isSpare || isInUse || isHeld) left.push(name);
      else await this.#remove(name);
    }
    this.#older = left;
  }

  async #maySpare(name: string, newest: string): Promise<boolean> {
    const freeBytes = this.#freeBytes();
    // A spare that cannot be read counts as being as large as the newest snapshot.
    if (Number.isFinite(freeBytes) && !this.#sizes.has(name)) await this.#claimedBy(name).catch(() => {});
    return this.#sizes.maySpare(name, newest, freeBytes);
  }

  async #stream(file: DiskFile, name: string, { at, chunks, expected }: NewContent): Promise<SnapshotMeta> {
    const contentAt = contentOffset(at);
    const digest = sha256();
    let size = 0;
    let unsynced = 0;
    for await (const chunk of chunks) {
      refuseLongerContent(size + chunk.length, expected);
      const watch = this.#space();
      // The first chunk also allocates the space of the metadata record, unless the file system supports sparse files.
      const [writtenBytes, end] = [size && contentAt + size, contentAt + size + chunk.length];
      const known = { size: expected === undefined ? end : contentAt + expected.size, writtenBytes };
      if (watch !== null) await claimRoom(watch, end - writtenBytes, known);
      await this.#step('writing a snapshot', () => file.write(contentAt + size, chunk));
      digest.update(chunk);
      size += chunk.length;
      this.#sizes.set(name, size);
      unsynced += chunk.length;
      if (unsynced < sizes.snapshotSyncBytes) continue;
      await this.#step('syncing a snapshot', () => file.sync());
      unsynced = 0;
    }
    const { index, term, configuration } = at;
    const meta: SnapshotMeta = { index, term, configuration, size, digest: digest.finish() };
    refuseOtherContent(meta, expected);
    await this.#step('syncing a snapshot', async () => {
      await file.write(0, encodeRecord(meta, this.#seed));
      await file.sync();
    });
    return meta;
  }

  #rename(tempName: string, name: string): Promise<void> {
    return this.#step(`renaming ${tempName}`, () => {
      this.#renames += 1;
      if (this.#verified !== null && snapshotName(this.#verified) === name) this.#verified = null;
      if (this.#deferred !== null && snapshotName(this.#deferred.meta) === name) this.#deferred = null;
      return this.#disk.rename(this.#path(tempName), this.#path(name));
    });
  }

  /** Verifies a snapshot file in full. Returns `changed` if it is corrupt. */
  async #verify(name: string): Promise<Verdict> {
    const file = await this.#openIfThere(name);
    if (file === null) return 'missing';
    const checked = await withFile(file, () =>
      checkSnapshot(name, this.#seed, (offset, length) =>
        this.#step(`reading ${name}`, () => file.read(offset, length)),
      ),
    );
    if (!checked.isIntact) return 'changed';
    this.#sums.set(name, checked);
    this.#sizes.set(name, checked.meta.size);
    return checked.meta;
  }

  /** Whether an open file holds exactly this snapshot, and not a replacement with the same index and term. */
  async #isFileOf(file: DiskFile, meta: SnapshotMeta): Promise<boolean> {
    const known = this.#verified;
    if (known !== null && sameSnapshot(known, meta)) return true;
    const found = await this.#recordOf(file);
    return found !== null && sameSnapshot(found, meta);
  }

  #recordOf(file: DiskFile): Promise<SnapshotMeta | null> {
    return readSnapshotRecord(
      (offset, length) => this.#step('reading a snapshot', () => file.read(offset, length)),
      this.#seed,
    );
  }

  #openIfThere(name: string): Promise<DiskFile | null> {
    return this.#step(`opening ${name}`, () => this.#disk.open(this.#path(name)).catch(nullWhenMissing));
  }

  /** Deletes a file that is no longer needed, unless another program has already deleted it. */
  async #remove(name: string): Promise<void> {
    this.#sums.delete(name);
    await this.#step(`removing ${name}`, () => this.#disk.remove(this.#path(name)).catch(nullWhenMissing));
    this.#sizes.delete(name);
  }

  /** Returns the names of the snapshot files in index order. */
  async #names(): Promise<string[]> {
    return ((await this.#list()) ?? []).filter((name) => isSnapshotName(name)).sort();
  }

  /** Lists the snapshot folder, or returns null if it does not exist. */
  #list(): Promise<string[] | null> {
    return this.#step('listing the folder', () => this.#disk.list(this.#directory).catch(nullWhenMissing));
  }

  /**
   * Runs one disk operation and wraps its error in StorageFailed. Throws without running it once the storage
   * has failed or is closed.
   */
  async #step<T>(what: string, operation: () => Promise<T>): Promise<T> {
    const failure = this.#failure();
    if (failure !== null) throw failure;
    const step = operation();
    this.#inFlight.add(step);
    try {
      return await step;
    } catch (cause) {
      const why = messageOf(cause);
      throw new StorageFailed(`${this.#directory}: ${what} failed: ${why}`, { cause });
    } finally {
      this.#inFlight.delete(step);
    }
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

type Verdict = SnapshotMeta | 'missing' | 'changed';

interface NewContent {
  readonly at: SnapshotPosition;
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly expected: ExpectedContent | undefined;
}

async function withFile<T>(file: DiskFile, body: () => Promise<T>): Promise<T> {
  try {
    return await body();
  } finally {
    await file.close();
  }
}
