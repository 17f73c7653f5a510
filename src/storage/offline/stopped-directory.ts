import type { DirectoryLock, Disk } from '../../platform/disk.ts';
import { isOutOfSpaceError } from '../../platform/files/free-space.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Entry } from '../../raft/log/entry.ts';
import type { Backend, Scan } from '../disk/backends/backend.ts';
import { loadBackend, makeBackend } from '../disk/backends/make-backend.ts';
import { unreadableShard } from '../disk/backends/unreadable.ts';
import { SEGMENT_BYTES } from '../disk/file-storage.ts';
import { entriesOf, type StoredBlock } from '../disk/log/stored-block.ts';
import { LogFileNames } from '../disk/log-file-names.ts';
import type { FloorRecord } from '../disk/metadata/floor-file.ts';
import { HardStateFiles, hardStateNames } from '../disk/metadata/hard-state-file.ts';
import { FORMAT_VERSION, type IdentityRecord, readIdentity, seedOf } from '../disk/metadata/identity-file.ts';
import { WatermarkFile } from '../disk/metadata/watermark-file.ts';
import {
  FoundBlocks,
  groupsIn,
  isBlank,
  type RecordSources,
  readRecords,
} from '../disk/recovery/group-records.ts';
import { shardNumberOf } from '../disk/recovery/open-shard.ts';
import { type FoundHardState, type Records, recover, type Verdict } from '../disk/recovery/recover.ts';
import {
  describeMissingFolder,
  describeUnreadableDatabase,
  rootCause,
  scanShard,
} from '../disk/recovery/scan-shard.ts';
import type { StoragePlatform } from '../disk/storage-platform.ts';
import { InspectionRefused } from '../errors.ts';
import { contentsAmong, copyFolder, namesIn, removeFolder } from './folder-tree.ts';
import { readOnlyDisk } from './read-only-disk.ts';

/** The progress of a long read of a storage directory. */
export interface Progress {
  readonly doing: string;
  readonly done: number;
  readonly all: number;
}

export interface ReadingOptions {
  /** The platform interfaces: the real ones, except in simulations. */
  readonly platform: StoragePlatform;
  /**
   * A temporary folder, which must not exist yet and is deleted afterwards. LevelDB shards are copied there,
   * because opening a LevelDB modifies it.
   */
  readonly scratch: string;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

/** One storage shard of a stopped replica's directory, with the blocks found in it. */
export interface StoppedShard {
  readonly number: number;
  readonly backend: Backend;
  readonly found: FoundBlocks;
  /** Why some or all of the shard is unreadable, or null if it was read completely. */
  readonly broken: string | null;
}

/** One group's on-disk state, and whether recovery finds its log intact or damaged. */
export interface ClassifiedGroup {
  readonly group: GroupId;
  readonly shard: StoppedShard;
  /**
   * Whether the log is intact or damaged, judged by its blocks and compaction point only. A snapshot may
   * still cover missing entries, or be missing itself.
   */
  readonly verdict: Verdict;
  readonly records: Records;
  readonly hardState: FoundHardState;
  readonly floor: FloorRecord | null;
}

/**
 * A directory whose identity file is missing or damaged. Its other files cannot be verified, because their
 * checksums are seeded from the identity.
 */
export interface UnidentifiedDirectory {
  readonly directory: string;
  readonly identity: null;
  readonly damage: string;
}

/**
 * Reads a stopped replica's directory as opening it would, without modifying any data. If a replica has ever
 * run there, the directory is locked meanwhile so that none can start.
 *
 * @throws InspectionRefused, the signal's abort reason, or a disk error.
 */
export async function withStoppedDirectory<T>(
  directory: string,
  options: ReadingOptions,
  use: (found: StoppedDirectory | UnidentifiedDirectory) => Promise<T>,
): Promise<T> {
  const disk = readOnlyDisk(options.platform.disk);
  try {
    const names = await namesOf(disk, directory);
    const lock = await disk.lock(directory);
    return await withLock(directory, lock, async () => {
      const identity = await identityOf(disk, directory, names);
      if (typeof identity === 'string') return use({ directory, identity: null, damage: identity });
      const stopped = new StoppedDirectory(directory, identity, disk, options);
      try {
        await stopped.read(names);
        return await use(stopped);
      } finally {
        await stopped.close();
      }
    });
  } catch (error) {
    throw asRefusal(directory, error);
  }
}

export class StoppedDirectory {
  readonly directory: string;
  readonly identity: IdentityRecord;
  readonly disk: Disk;
  /** The initial value of this storage's checksums. */
  readonly seed: number;
  readonly shards: StoppedShard[] = [];
  readonly #options: ReadingOptions;
  #sources: RecordSources | null = null;

  constructor(directory: string, identity: IdentityRecord, disk: Disk, options: ReadingOptions) {
    this.directory = directory;
    this.identity = identity;
    this.disk = disk;
    this.seed = seedOf(identity.incarnation);
    this.#options = options;
  }

  /** @param names - The listing of the directory. */
  async read(names: readonly string[]): Promise<void> {
    const { directory, disk, seed } = this;
    await loadBackend({ backend: this.identity.backend, platform: this.#options.platform });
    const hardStates = await HardStateFiles.open(disk, directory, seed);
    const { clock } = this.#options.platform;
    const marks = await WatermarkFile.open(disk, `${directory}/mark`, seed, { clock, onFailed: () => {} });
    const fileNames = new LogFileNames(
      names,
      await this.#options.platform.disk.nameFolding?.(directory, 'identity'),
    );
    const { shards } = this.identity;
    for (let number = 0; number < shards; number += 1) {
      this.step({ doing: 'reading shards', done: number, all: shards });
      this.shards.push(await this.#readShard(number));
    }
    this.#sources = {
      disk,
      directory,
      seed,
      fileNames,
      hardStates,
      marks,
      wasBlank: isBlank(marks, this.shards),
    };
  }

  /** The groups that have any data on disk, sorted. */
  get groups(): GroupId[] {
    return groupsIn(this.#opened(), this.shards);
  }

  /** Returns the name of a group's snapshot folder. */
  snapshotFolder(group: GroupId): string {
    return this.#opened().fileNames.snapshots(group);
  }

  async classify(group: GroupId): Promise<ClassifiedGroup> {
    const shard = this.shards[shardNumberOf(group, this.identity.shards)];
    if (shard === undefined)
      throw new Error(`the storage shard that should hold the log of group ${group} has not been read`);
    const { hardStates } = this.#opened();
    const { records: found, floor } = await readRecords(group, this.#opened(), shard.found);
    // If both hard-state files are missing, it is unknown whether the replica voted.
    const isLost = !(await HardStateFiles.exist(this.disk, this.directory));
    const hardState: FoundHardState = isLost ? { kind: 'damaged' } : hardStates.find(group);
    const records = { ...found, hardState };
    return { group, shard, verdict: recover(records), records, hardState, floor };
  }

  /**
   * Decodes the entries of a block that the scan found intact.
   *
   * @throws Error if they cannot be read or decoded.
   */
  entriesOf({ backend }: StoppedShard, block: StoredBlock): Promise<Entry[]> {
    return entriesOf(block, { backend, work: this.#options.platform.work });
  }

  /**
   * Reports the progress of reading the directory, and checks for cancellation. Call it before each unit of
   * work.
   *
   * @throws the reason of the caller's abort signal, if it was aborted.
   */
  step(progress: Progress): void {
    this.#options.signal?.throwIfAborted();
    this.#options.onProgress?.(progress);
  }

  async close(): Promise<void> {
    const sources = this.#sources;
    const closing = [sources?.hardStates.close(), sources?.marks.close()];
    await Promise.allSettled([...closing, ...this.shards.map(({ backend }) => backend.close())]);
    await removeFolder(this.#options.platform.disk, this.#options.scratch);
  }

  async #readShard(number: number): Promise<StoppedShard> {
    const name = `shard-${number}`;
    const path = `${this.directory}/${name}`;
    const folderExists = (await namesIn(this.disk, path)) !== null;
    const { backend } = this.identity;
    // A LevelDB opens, and so writes to its folder, as soon as it is constructed. To leave the inspected
    // directory unchanged, point it at the temporary folder even if there was nothing to copy.
    const folder = backend === 'level' ? `${this.#options.scratch}/${name}` : path;
    if (backend === 'level' && folderExists) await this.#copy(name, folder);
    const platform = { ...this.#options.platform, disk: this.disk };
    const opened = makeBackend({ backend, segmentBytes: SEGMENT_BYTES, platform }, folder, this.seed);
    const shard = (scan: Scan): StoppedShard => {
      const broken = scan.unreadable?.replaceAll(this.#options.scratch, this.directory) ?? null;
      return { number, backend: opened, found: new FoundBlocks(scan), broken };
    };
    if (!folderExists) {
      return shard(unreadableShard(describeMissingFolder(name)));
    }
    try {
      return shard(await scanShard(opened, name, { isFullScan: true }));
    } catch (error) {
      const why = this.#whyBroken(error);
      if (why === null) throw error;
      return shard(unreadableShard(describeUnreadableDatabase(name, why)));
    }
  }

  /**
   * Returns the error's message if it shows that the temporary copy of a LevelDB is damaged, or null for a
   * problem of the machine, such as a full disk.
   */
  #whyBroken(error: unknown): string | null {
    const cause = rootCause(error);
    // An I/O error counts as damage too: every file of the database was copied, so a file that LevelDB cannot
    // find in the copy is missing from the original.
    const isDamage = cause.code === 'LEVEL_CORRUPTION' || cause.code === 'LEVEL_IO_ERROR';
    if (!isDamage || /no space left|too many open files/i.test(cause.message)) return null;
    return cause.message;
  }

  async #copy(name: string, to: string): Promise<void> {
    const { scratch, signal, platform } = this.#options;
    try {
      await copyFolder(platform.disk, { from: `${this.directory}/${name}`, to }, { signal });
    } catch (cause) {
      if (!isOutOfSpaceError(cause)) throw cause;
      throw new InspectionRefused(
        'no-room',
        `${this.directory}: LevelDB writes when it is opened, so ${name} must be read from a copy, but there is no ` +
          `space for it in ${scratch}. Set TMPDIR to a folder with enough free space (TEMP on Windows).`,
        { cause },
      );
    }
  }

  #opened(): RecordSources {
    if (this.#sources === null) throw new Error('the directory has not been read yet');
    return this.#sources;
  }
}

async function namesOf(disk: Disk, directory: string): Promise<string[]> {
  let names: string[] | null;
  try {
    names = await namesIn(disk, directory);
  } catch (cause) {
    if (codeOf(cause) !== 'ENOTDIR') throw cause;
    throw notAStorage(`${directory} is a file. Pass the directory that was given to fileStorage.`);
  }
  if (names === null) throw notAStorage(`${directory}: there is no such directory`);
  if (contentsAmong(names).length === 0)
    throw notAStorage(`${directory} is empty: no replica ever ran on it`);
  return names;
}

/** Returns the directory's identity, or a string that describes why it is unreadable. */
async function identityOf(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<IdentityRecord | string> {
  const found = await readIdentity(disk, directory);
  if (found.kind === 'damaged') {
    return 'the identity file is damaged, so the owner of this storage is unknown and nothing else can be checked';
  }
  if (found.kind === 'none') {
    if (await hasLog(disk, directory, names)) {
      return 'the identity file is missing, but there is a log. Without it nothing else can be checked';
    }
    throw notAStorage(await describeNonStorage(disk, directory, names));
  }
  const { format } = found.identity;
  if (format === FORMAT_VERSION) return found.identity;
  throw new InspectionRefused(
    'other-format',
    `${directory} has format ${format}; this version reads format ${FORMAT_VERSION}. Use the version that wrote it.`,
  );
}

/**
 * Whether the hard-state files or the `mark` (durability watermark) file hold data. They stay empty until a
 * new storage has written its identity file, so data in them shows that the directory once had one.
 */
async function hasLog(disk: Disk, directory: string, names: readonly string[]): Promise<boolean> {
  for (const name of [...hardStateNames, 'mark']) {
    if (!names.includes(name)) continue;
    const file = await disk.open(`${directory}/${name}`);
    const size = await file.size().finally(() => file.close());
    if (size > 0) return true;
  }
  return false;
}

async function describeNonStorage(disk: Disk, directory: string, names: readonly string[]): Promise<string> {
  const some = names.slice(0, 3).join(', ');
  const inner: string[] = [];
  for (const name of names.slice(0, 100)) {
    const within = await namesIn(disk, `${directory}/${name}`).catch(() => null);
    if (within?.includes('identity')) inner.push(`${directory}/${name}`);
  }
  const advice = inner.length > 0 ? `Did you mean ${inner.join(' ')}?` : 'Check the path.';
  return `${directory} is not a replica's directory: it has no identity file, and contains ${some}. ${advice}`;
}

async function withLock<T>(directory: string, lock: DirectoryLock, body: () => Promise<T>): Promise<T> {
  let result: T;
  try {
    result = await body();
  } catch (error) {
    await lock.release().catch(() => {});
    throw error;
  }
  try {
    await lock.release();
  } catch (cause) {
    if (codeOf(cause) !== 'ELOCKED') throw cause;
    throw new InspectionRefused(
      'in-use',
      `${directory}: a replica was started on it during the inspection. Stop it first.`,
      { cause },
    );
  }
  return result;
}

function notAStorage(message: string): InspectionRefused {
  return new InspectionRefused('not-a-storage', message);
}

function asRefusal(directory: string, error: unknown): unknown {
  const code = codeOf(error);
  if (code === 'ELOCKED') {
    return new InspectionRefused(
      'in-use',
      `${directory} is in use: a replica is running on it. Stop that replica first.`,
      { cause: error },
    );
  }
  if (code !== 'EACCES' && code !== 'EPERM' && code !== 'EROFS') return error;
  return new InspectionRefused(
    'unreadable',
    `${directory} cannot be read: ${messageOf(error)}. Every file must be readable, and ${directory}/lock/LOCK ` +
      'writable, to make sure that no replica is running. Run this as the user that runs the replica.',
    { cause: error },
  );
}
