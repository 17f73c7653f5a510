// Measures the log storage under sustained writes with compaction running: whether it slows down, and how
// much disk space it uses.
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeClock } from '../src/platform/system/node-clock.ts';
import { emptyConfiguration } from '../src/raft/membership/configuration.ts';
import { fileStorage, type SnapshotStorage, type StorageInstance } from '../src/storage/index.ts';
import { type BytesWritten, bytesWritten, diskUsage } from './support/disk-use.ts';
import { fileSystemOf } from './support/file-system.ts';
import { RandomBytes } from './support/random-bytes.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { StorageLog } from './support/storage-log.ts';
import { row } from './support/table.ts';

const GB = 1e9;
const MIB = 1024 * 1024;
const COMMAND_BYTES = 256;
const COMMANDS_PER_WRITE = 16;
const CALLERS = 64;
/** This value and `KEEP_ENTRIES` match the default snapshot policy of a node. */
const SNAPSHOT_EVERY_BYTES = 64 * MIB;
const KEEP_ENTRIES = 1_000;
const STATE_BYTES = MIB;
const COMPACTIONS_MIN = 10;
const LEVEL_GB = 2;
/** The bytes written to the plain file per sync. One commit of the storage writes at most this much. */
const PLAIN_SYNC_BYTES = 256 * 1024;
const PLAIN_BYTES = 512 * MIB;
const SAMPLE_EVERY_MS = 50;
const SPARE_BYTES = 2 * GB;

const clock = nodeClock();

/**
 * Runs the `sustained` benchmark and prints its results.
 *
 * @throws Error if the disk has too little free space, or if nothing was measured.
 */
export async function benchSustained(scratch: string, gigabytes: number): Promise<void> {
  // Compaction should free the data quickly, but the disk must be able to hold all of it in case compaction
  // fails.
  const bytesFree = gigabytes * GB + SPARE_BYTES;
  await inScratchDirectory({ scratch, name: 'sustained', bytesFree }, async (directory) => {
    console.log(
      `\nSustained writing of ${gigabytes} GB, pseudo-random commands of ${COMMAND_BYTES} bytes, ${CALLERS} callers with ` +
        `${COMMANDS_PER_WRITE} commands per write, on ${await fileSystemOf(directory)}.\n` +
        `  A snapshot of ${mebibytes(STATE_BYTES)} MiB every ${mebibytes(SNAPSHOT_EVERY_BYTES)} MiB of commands, then compaction that keeps ` +
        `${KEEP_ENTRIES.toLocaleString('en')} entries behind it. MB/s counts command bytes.`,
    );
    row('plain file, before', `${await plainRate(directory)} MB/s`, plainDescription);
    for (const backend of ['files', 'level'] as const) {
      const size = backend === 'files' ? gigabytes : Math.min(LEVEL_GB, gigabytes);
      const folder = join(directory, backend);
      await new Sustained(folder, size).measure(backend);
      fs.rmSync(folder, { recursive: true });
    }
    row('plain file, after', `${await plainRate(directory)} MB/s`, plainDescription);
  });
}

const plainDescription = `append and fdatasync of ${mebibytes(PLAIN_BYTES)} MiB, ${PLAIN_SYNC_BYTES / 1024} KiB per sync`;

/**
 * Returns the disk's throughput in MB/s for a single writer that only appends to a plain file and syncs it.
 */
async function plainRate(directory: string): Promise<number> {
  const fdatasync = promisify(fs.fdatasync);
  const path = join(directory, 'plain');
  const bytes = new RandomBytes().take(PLAIN_SYNC_BYTES);
  const fd = fs.openSync(path, 'w');
  const startedAt = clock.now();
  for (let end = 0; end < PLAIN_BYTES; end += bytes.length) {
    fs.writeSync(fd, bytes, 0, bytes.length, end);
    await fdatasync(fd);
  }
  const rate = PLAIN_BYTES / 1000 / (clock.now() - startedAt);
  fs.closeSync(fd);
  fs.rmSync(path);
  return Math.round(rate);
}

/** One run of the benchmark. It writes a given number of gigabytes of commands to one storage. */
class Sustained {
  readonly #directory: string;
  readonly #gigabytes: number;
  readonly #random = new RandomBytes();
  #lastIndex = 0;
  #commandBytes = 0;
  #snapshotAtBytes = 0;
  #compacting: Promise<void> | null = null;
  /** The size of the directory in bytes after each compaction. */
  readonly #compacted: number[] = [];
  #largest = 0;

  constructor(directory: string, gigabytes: number) {
    this.#directory = directory;
    this.#gigabytes = gigabytes;
  }

  async measure(backend: 'files' | 'level'): Promise<void> {
    const instance = await fileStorage({ directory: this.#directory, backend }).open({ id: 'n1' });
    const log = await StorageLog.begin(await instance.openLog('main'), []);
    console.log(
      `\n  ${backend}, ${this.#gigabytes} GB: one row per GB written; "disk" is the peak usage during that GB`,
    );
    const sampler = setInterval(() => this.#sampleDiskUsage(), SAMPLE_EVERY_MS);
    const before = bytesWritten(this.#directory);
    const startedAt = clock.now();
    let largest = 0;
    try {
      for (let gigabyte = 1; gigabyte <= this.#gigabytes; gigabyte += 1) {
        const fromMs = clock.now();
        const fromBytes = this.#commandBytes;
        await this.#write(log, instance.snapshots('main'), gigabyte * GB);
        this.#sampleDiskUsage();
        row(
          `${backend}, GB ${gigabyte}`,
          `${rate(this.#commandBytes - fromBytes, clock.now() - fromMs)} MB/s`,
          `disk ${mebibytes(this.#largest)} MiB`,
          `resident ${mebibytes(process.memoryUsage.rss())} MiB`,
        );
        largest = Math.max(largest, this.#largest);
        this.#largest = 0;
      }
      const tookMs = clock.now() - startedAt;
      await this.#compacting;
      row(`${backend}, all`, `${rate(this.#commandBytes, tookMs)} MB/s`, `disk ${mebibytes(largest)} MiB`);
    } finally {
      clearInterval(sampler);
      await instance.close();
    }
    this.#printSizes();
    this.#printAmplification(instance, before);
  }

  /** Writes commands until a total of `upToBytes` command bytes is durable. */
  async #write(log: StorageLog, snapshots: SnapshotStorage, upToBytes: number): Promise<void> {
    let submittedBytes = this.#commandBytes;
    const call = async (): Promise<void> => {
      while (submittedBytes < upToBytes) {
        const commands = this.#nextCommands();
        const bytes = commands.length * COMMAND_BYTES;
        submittedBytes += bytes;
        const request = log.requestOf(commands);
        await log.write(request);
        this.#commandBytes += bytes;
        this.#lastIndex = Math.max(this.#lastIndex, request.entries.at(-1)?.index ?? 0);
        if (this.#commandBytes - this.#snapshotAtBytes < SNAPSHOT_EVERY_BYTES || this.#compacting !== null)
          continue;
        this.#compacting = this.#compact(log, snapshots).then(() => {
          this.#compacting = null;
        });
        // A failed compaction stays in `#compacting`, and its error is thrown at the end of `measure`.
        this.#compacting.catch(() => {});
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
  }

  #nextCommands(): Uint8Array[] {
    const bytes = this.#random.take(COMMAND_BYTES * COMMANDS_PER_WRITE);
    return Array.from({ length: COMMANDS_PER_WRITE }, (_, at) =>
      bytes.subarray(at * COMMAND_BYTES, (at + 1) * COMMAND_BYTES),
    );
  }

  /**
   * Compacts as a node does: writes a snapshot while log writes continue, then advances the compaction point
   * once the snapshot is durable.
   */
  async #compact(log: StorageLog, snapshots: SnapshotStorage): Promise<void> {
    this.#snapshotAtBytes = this.#commandBytes;
    const at = { index: this.#lastIndex, term: 1, configuration: emptyConfiguration };
    await snapshots.write(at, [this.#random.take(STATE_BYTES)]);
    await log.write(log.requestFloor({ ...at, index: at.index - KEEP_ENTRIES }));
    this.#sampleDiskUsage();
    this.#compacted.push(diskUsage(this.#directory));
  }

  #sampleDiskUsage(): void {
    this.#largest = Math.max(this.#largest, diskUsage(this.#directory));
  }

  /**
   * Prints the directory size after each compaction.
   *
   * @throws Error if there were too few compactions for a meaningful result.
   */
  #printSizes(): void {
    const sizes = this.#compacted;
    if (sizes.length < COMPACTIONS_MIN) throw new Error(`the log was compacted only ${sizes.length} times`);
    console.log(
      `  Directory size in MiB after each of ${sizes.length} compactions. The live data is a snapshot of ` +
        `${mebibytes(STATE_BYTES)} MiB, ${KEEP_ENTRIES.toLocaleString('en')} entries, and the entries written since the snapshot started.`,
    );
    for (let from = 0; from < sizes.length; from += COMPACTIONS_MIN) {
      const some = sizes.slice(from, from + COMPACTIONS_MIN);
      const name = `compactions ${from + 1} to ${from + some.length}`;
      console.log(`  ${name.padEnd(26)}${some.map((size) => mebibytes(size).padStart(6)).join('')}`);
    }
  }

  #printAmplification(instance: StorageInstance, before: BytesWritten): void {
    const after = bytesWritten(this.#directory);
    const { bytesWritten: logBytes, blocks } = instance.stats();
    console.log('  Bytes written, and write amplification relative to the command bytes');
    const commands = this.#commandBytes;
    const line = (name: string, bytes: number | null, note: string): void => {
      if (bytes === null) row(name, 'not reported by this OS');
      else row(name, `${(bytes / GB).toFixed(3)} GB`, (bytes / commands).toFixed(3), ` ${note}`);
    };
    line('commands', commands, 'payloads only');
    line('log', logBytes, `blocks of ${Math.round(logBytes / blocks / 1024)} KiB, as counted by the storage`);
    line(
      'all files',
      since(after.submitted, before.submitted),
      'log, durability watermark, compaction point, snapshots: wchar in /proc/self/io',
    );
    line(
      'to the page cache',
      since(after.dirtied, before.dirtied),
      'dirtied pages: write_bytes in /proc/self/io',
    );
    line(
      'to the device',
      since(after.device, before.device),
      'sectors, including writes by the file system and other programs',
    );
  }
}

function since(after: number | null, before: number | null): number | null {
  return after === null || before === null ? null : after - before;
}

function rate(bytes: number, ms: number): string {
  if (!(bytes > 0 && ms > 0)) throw new Error('nothing was written, so nothing was measured');
  return String(Math.round(bytes / 1000 / ms));
}

function mebibytes(bytes: number): string {
  return String(Math.round(bytes / MIB));
}
