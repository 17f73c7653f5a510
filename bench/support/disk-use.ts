import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const SECTOR_BYTES = 512;

/**
 * Counters of the bytes written since the machine or process started. A counter is null if the OS does not
 * report it.
 */
export interface BytesWritten {
  /** The bytes that this process passed to write calls, whether to files or not: `wchar` in /proc/self/io. */
  readonly submitted: number | null;
  /** The bytes of the pages that this process dirtied: `write_bytes` in /proc/self/io. */
  readonly dirtied: number | null;
  /**
   * The bytes written to the directory's block device, including writes by other programs and the file
   * system.
   */
  readonly device: number | null;
}

export function bytesWritten(directory: string): BytesWritten {
  const processIo = tryReadFile('/proc/self/io');
  const field = (name: string): number | null => {
    const value = new RegExp(`^${name}: (\\d+)$`, 'm').exec(processIo ?? '')?.[1];
    return value === undefined ? null : Number(value);
  };
  return { submitted: field('wchar'), dirtied: field('write_bytes'), device: deviceBytes(directory) };
}

/** Returns the disk space allocated to all files under a directory. Partly filled blocks count in full. */
export function diskUsage(directory: string): number {
  let bytes = 0;
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    // The file may have been removed since the directory was listed.
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) continue;
    bytes += stats.isDirectory() ? diskUsage(path) : stats.blocks * SECTOR_BYTES;
  }
  return bytes;
}

/**
 * Returns the bytes written to the directory's device. The seventh field of its `stat` file counts written
 * sectors.
 */
function deviceBytes(directory: string): number | null {
  const { dev } = statSync(directory);
  // In Linux user space, a device number holds 12 bits of the major number above the low 8 bits of the minor
  // number.
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  const sectors = tryReadFile(`/sys/dev/block/${major}:${minor}/stat`)?.trim().split(/\s+/)[6];
  return sectors === undefined ? null : Number(sectors) * SECTOR_BYTES;
}

function tryReadFile(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
