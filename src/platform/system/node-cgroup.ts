import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The two versions of cgroups. Beyond `memory.high` a process is not killed, but it is throttled until it hardly runs. */
const HIERARCHIES = [
  {
    membership: /^\d+:[^:]*\bmemory\b[^:]*:(.*)$/m,
    mount: '/sys/fs/cgroup/memory',
    // The limit in `memory.stat` includes the ancestors, also those that a container cannot see.
    files: ['memory.limit_in_bytes', 'memory.stat'],
  },
  { membership: /^0::(.*)$/m, mount: '/sys/fs/cgroup', files: ['memory.max', 'memory.high'] },
];
const LIMIT = /^(?:hierarchical_memory_limit )?(\d+|max)$/m;

/**
 * Returns the bytes of memory that Linux lets this process's cgroup use, or null if that cannot be read.
 *
 * `process.constrainedMemory()` is wrong in both directions. It takes a reservation of cgroup v1 for a limit, and with an
 * older libuv it misses the limit of a parent, such as a systemd slice.
 */
export function cgroupMemoryLimit(read: (path: string) => string = readIfPossible): number | null {
  const cgroups = read('/proc/self/cgroup');
  const limits = HIERARCHIES.flatMap(({ membership, mount, files }) => {
    const names = membership.exec(cgroups)?.[1]?.split('/') ?? [];
    // A container may have its own cgroup at the mount point, although its path is longer.
    const folders = names.map((_, depth) => posix.join(mount, ...names.slice(0, depth + 1)));
    return folders.flatMap((folder) =>
      files.flatMap((file) => LIMIT.exec(read(`${folder}/${file}`))?.[1] ?? []),
    );
  });
  return limits.length === 0 ? null : Math.min(...limits.filter((limit) => limit !== 'max').map(Number));
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
