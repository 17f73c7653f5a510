import { codeOf, isError } from '../../../platform/thrown-value.ts';
import type { Backend, Scan } from './backend.ts';
import { StrayBytes } from './stray-bytes.ts';

/** How many times a read is attempted when it fails with EIO. A single failure does not count as damage. */
const ATTEMPTS = 5;

/**
 * Runs `read`, retrying if it fails with EIO.
 *
 * @returns the value, or the error if every attempt failed with EIO.
 * @throws any other error immediately.
 */
export async function retryOnIoError<T>(read: () => Promise<T>): Promise<{ value: T } | { error: Error }> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return { value: await read() };
    } catch (error) {
      const found = [error, (error as Error).cause].find(isIoError);
      if (found === undefined) throw error;
      if (attempt === ATTEMPTS) return { error: found };
    }
  }
}

/**
 * Whether an error is EIO. The caller checks `cause` too, because the abstract-level library wraps the error
 * when a LevelDB fails to open.
 */
function isIoError(error: unknown): error is Error {
  return isError(error) && codeOf(error) === 'EIO';
}

/**
 * Returns the scan result for a storage shard that cannot be read at all. Any group may have had blocks
 * there, so the result reports damaged bytes of unknown ownership, which makes every group treat its log as
 * damaged.
 */
export function unreadableShard(why: string): Scan {
  const stray = new StrayBytes();
  stray.addStray('damaged');
  return { blocks: [], stray, unreadable: why };
}

/**
 * Wraps the backend of a shard that is partly or wholly unreadable. Nothing on disk changes until the first
 * write. The unreadable data is quarantined before that write, so that it can never reappear next to its
 * replacement.
 *
 * @param found - The existing backend, or null if even the shard's folder is missing. The folder is not
 *   recreated early, because its absence is evidence of the damage.
 * @param replace - Quarantines the unreadable data and returns the backend to write to.
 */
export function quarantineBeforeWrite(found: Backend | null, replace: () => Promise<Backend>): Backend {
  let replacing: Promise<Backend> | null = null;
  let current = found;
  let isReplaced = false;
  const replaced = (): Promise<Backend> => {
    replacing ??= replace().then((backend) => {
      current = backend;
      isReplaced = true;
      return backend;
    });
    return replacing;
  };
  return {
    copiesBlocks: false,
    scan: async () => unreadableShard('the shard has already been scanned'),
    settle: async () => current?.settle(),
    findMissingFile: async () => (isReplaced ? (await replaced()).findMissingFile() : null),
    append: async (blocks, meanwhile) => (await replaced()).append(blocks, meanwhile),
    read: async (location) => (current ?? (await replaced())).read(location),
    readTogether: async (locations) => (current ?? (await replaced())).readTogether(locations),
    flagDamaged: async (location) => current?.flagDamaged(location),
    dropBelow: async (group, number) => (await replaced()).dropBelow(group, number),
    dropGroup: async (group, onGone) => (await replaced()).dropGroup(group, onGone),
    commitDrops: async () => (await replaced()).commitDrops(),
    pinnedFiles: () => current?.pinnedFiles() ?? [],
    quarantine: async () => {
      await replaced();
    },
    close: async () => current?.close(),
    erase: async () => (await replaced()).erase(),
  };
}
