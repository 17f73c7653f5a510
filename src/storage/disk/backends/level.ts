import { basename, dirname } from 'node:path';
import type { AbstractBatchOptions } from 'abstract-level';
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { type Database, mayBeFailedSync, type OpenDatabase } from '../../../platform/database.ts';
import { type Disk, nullWhenMissing } from '../../../platform/disk.ts';
import { sizes } from '../../../platform/sizes.ts';
import type { GroupId } from '../../../raft/identity.ts';
import { BlockDamaged } from '../../block-damaged.ts';
import { bodyIsIntact, type SealedBlock } from '../format/block.ts';
import { type BlockHeader, parseHeader } from '../format/block-header.ts';
import { describeUnreadableDatabase } from '../recovery/scan-shard.ts';
import type { StoragePlatform } from '../storage-platform.ts';
import type { Backend, BlockLocation, Scan, ScannedBlock } from './backend.ts';
import { scannedBlocks } from './block-rows.ts';
import { StrayBytes } from './stray-bytes.ts';
import { retryOnIoError, unreadableShard } from './unreadable.ts';

/**
 * The options for a synced LevelDB batch. They are frozen because the abstract-level library copies an
 * unfrozen options object for each batch, at thirty times the cost.
 */
const synced: Readonly<AbstractBatchOptions<Uint8Array, Uint8Array> & { sync: boolean }> = Object.freeze({
  sync: true,
});
/** LevelDB does not say which tables it uses, but it always has a file of each of these kinds. */
const ESSENTIAL_FILES = Object.entries({
  CURRENT: /^CURRENT$/,
  'MANIFEST-*': /^MANIFEST-\d+$/,
  '*.log': /^\d+\.log$/,
});
const NUMBER_BYTES = 8;

/**
 * Stores blocks in one LevelDB database, keyed by group and block number. LevelDB does not order concurrent
 * batches, so only one is in flight at a time. It may also lose or resurrect records without an error, so
 * state that must never regress is kept outside the database, and a block that does not match its key counts
 * as corrupt.
 */
export class LevelBackend implements Backend {
  /**
   * False because an in-memory database may keep a reference to the appended buffer, so the caller must not
   * reuse it.
   */
  readonly copiesBlocks = false;
  readonly #directory: string;
  readonly #disk: Disk;
  readonly #openDatabase: OpenDatabase;
  #database: Database;
  readonly #seed: number;
  /**
   * For each Raft group that has deleted blocks since the last manual compaction, the block number below which
   * all of its blocks are deleted.
   */
  readonly #lowest = new Map<GroupId, number>();
  #bytesSinceCompaction = 0;
  /** The groups whose deletion is not synced yet, with the callback of each. */
  readonly #dropped = new Map<GroupId, () => void>();

  constructor(platform: Pick<StoragePlatform, 'disk' | 'openDatabase'>, directory: string, seed: number) {
    this.#directory = directory;
    this.#disk = platform.disk;
    this.#openDatabase = platform.openDatabase;
    this.#database = this.#openDatabase(directory);
    this.#seed = seed;
  }

  async scan(): Promise<Scan> {
    const open = (): Promise<void> => this.#database.open();
    const opened = await retryOnIoError(() =>
      open().catch((error) => (mayBeFailedSync(error) ? open() : Promise.reject(error))),
    );
    if ('error' in opened) {
      const name = basename(this.#directory);
      return unreadableShard(describeUnreadableDatabase(name, opened.error.message));
    }
    const blocks = scannedBlocks();
    for await (const [key, value] of this.#database.iterator()) {
      const blockKey = parseKey(key);
      if (blockKey !== null) blocks.push(this.#checkBlock(blockKey, bufferOf(value)));
    }
    return { blocks, stray: new StrayBytes(), unreadable: null };
  }

  /**
   * No action is needed to make the scanned data durable: LevelDB replays its write-ahead log when it opens,
   * and rewrites the recovered data itself.
   */
  async settle(): Promise<void> {}

  async findMissingFile(): Promise<string | null> {
    // A database of another kind, such as one in memory, has no such files.
    if (!('location' in this.#database)) return null;
    const names = (await this.#disk.list(this.#directory).catch(nullWhenMissing)) ?? [];
    return ESSENTIAL_FILES.find(([, pattern]) => !names.some((name) => pattern.test(name)))?.[0] ?? null;
  }

  async append(blocks: readonly SealedBlock[], whileSyncing?: () => void): Promise<BlockLocation[]> {
    const locations: BlockLocation[] = [];
    const operations = blocks.map(({ header, bytes }) => {
      const key = makeKey(header.group, header.number);
      locations.push({ container: header.group, offset: header.number, length: bytes.length });
      this.#bytesSinceCompaction += bytes.length;
      return { type: 'put', key, value: bytes } as const;
    });
    const writing = this.#database.batch(operations, synced);
    whileSyncing?.();
    await writing;
    return locations;
  }

  async read(location: BlockLocation): Promise<Buffer> {
    const value = await this.#database.get(keyAt(location));
    if (value === undefined) throw new BlockDamaged('the block is missing from the database');
    return bufferOf(value);
  }

  async readTogether(locations: readonly BlockLocation[]): Promise<Buffer[]> {
    return (await this.#database.getMany(locations.map(keyAt))).map((value) => bufferOf(value ?? noBytes));
  }

  /**
   * Does nothing. Damage need not be flagged for the next scan, because every scan of this backend reads and
   * verifies all blocks.
   */
  async flagDamaged(): Promise<void> {}

  async dropBelow(group: GroupId, number: number): Promise<void> {
    await this.#database.clear({ gte: makeKey(group, 0), lt: makeKey(group, number) });
    this.#lowest.set(group, number);
    if (this.#bytesSinceCompaction < sizes.levelCompactionBytes) return;
    this.#bytesSinceCompaction = 0;
    for (const [of, lowest] of this.#lowest) {
      await this.#database.compactRange?.(makeKey(of, 0), makeKey(of, lowest));
    }
    this.#lowest.clear();
  }

  async dropGroup(group: GroupId, onGone: () => void): Promise<boolean> {
    const range = { gte: makeKey(group, 0), lt: makeKey(group, Number.MAX_SAFE_INTEGER) };
    const limit = sizes.largeLogBlocks;
    const some = await this.#database.keys({ ...range, limit }).all();
    await this.#database.clear(range);
    if (some.length === limit) await this.reclaim(group);
    this.#lowest.delete(group);
    this.#dropped.set(group, onGone);
    return true;
  }

  async reclaim(group: GroupId): Promise<void> {
    await this.#database.compactRange?.(makeKey(group, 0), makeKey(group, Number.MAX_SAFE_INTEGER));
  }

  /** Syncs LevelDB's write-ahead log, which `clear` does not, by deleting keys that no block has. */
  async commitDrops(): Promise<void> {
    await this.#database.batch(
      [...this.#dropped.keys()].map((group) => deletion(makeKey(group, 0))),
      synced,
    );
    for (const onGone of this.#dropped.values()) onGone();
    this.#dropped.clear();
  }

  /**
   * Always empty: this backend deletes blocks individually, so no group's blocks keep another group's
   * obsolete data on disk.
   */
  pinnedFiles(): readonly [] {
    return [];
  }

  /**
   * Moves the whole database to `folder` and creates an empty one. LevelDB's own repair is not used, because
   * it resurrects deleted records.
   */
  async quarantine(folder: string): Promise<void> {
    await this.#database.close();
    await this.#disk.rename(this.#directory, folder);
    await this.#disk.makeDirectory(this.#directory);
    await this.#disk.syncDirectory(dirname(this.#directory));
    this.#database = this.#openDatabase(this.#directory);
    await this.#database.open();
  }

  async close(): Promise<void> {
    await this.#database.close();
  }

  async erase(): Promise<void> {
    await this.#database.open();
    const limit = sizes.eraseBatchKeys;
    let keys: Uint8Array[];
    do {
      keys = await this.#database.keys({ limit }).all();
      if (keys.length > 0) await this.#database.batch(keys.map(deletion), synced);
    } while (keys.length === limit);
    await this.#database.close();
  }

  #checkBlock({ group, number }: BlockKey, value: Buffer): ScannedBlock {
    const parsed = parseHeader(value, this.#seed);
    const intact =
      parsed.valid &&
      parsed.header.group === group &&
      parsed.header.number === number &&
      bodyIsIntact(parsed.header, value);
    // Report an invalid block as corrupt, not as an interrupted (torn) write: LevelDB discards torn writes
    // itself, so any value it returns was once written completely.
    if (!intact) return { intact: false, group, number, torn: false };
    return {
      intact: true,
      header: parsed.header,
      location: { container: group, offset: number, length: value.length },
    };
  }
}

type BlockKey = Pick<BlockHeader, 'group' | 'number'>;

const keyAt = ({ container, offset }: BlockLocation): Uint8Array => makeKey(container as GroupId, offset);
const noBytes = new Uint8Array(0);
const deletion = (key: Uint8Array) => ({ type: 'del', key }) as const;

/**
 * Encodes a key as the group name, a zero byte, and the big-endian block number, so that keys sort by number.
 */
function makeKey(group: GroupId, number: number): Uint8Array {
  const key = Buffer.alloc(group.length + 1 + NUMBER_BYTES);
  key.write(group, 'latin1');
  key.writeBigUInt64BE(BigInt(number), group.length + 1);
  return key;
}

function parseKey(bytes: Uint8Array): BlockKey | null {
  const key = bufferOf(bytes);
  const end = key.length - NUMBER_BYTES - 1;
  if (end < 1 || key[end] !== 0) return null;
  return { group: key.toString('latin1', 0, end), number: Number(key.readBigUInt64BE(end + 1)) };
}
