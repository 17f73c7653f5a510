import { join } from 'node:path';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import type { MemberSettings } from '../settings.ts';

const POLL_MS = 100;

export interface DirectoryWaiter {
  readonly signal: AbortSignal;
  warn(message: string): void;
}

/**
 * Waits until no other process holds the member's storage, which a member releases after its state machines. It only
 * delays the start: the storage takes the lock itself, and refuses a directory that is still in use.
 */
export async function waitForDirectory(
  { clock, disk }: { readonly clock: Clock; readonly disk: Disk },
  { directory, waitForDirectoryMs = 0 }: MemberSettings,
  { signal, warn }: DirectoryWaiter,
): Promise<void> {
  const isInUse = (): Promise<boolean> =>
    disk
      .lock(join(directory, 'raft'), { unchanged: true })
      .then((lock) => lock.release())
      .then(
        () => false,
        (error: unknown) => codeOf(error) === 'ELOCKED',
      );
  const deadline = clock.now() + waitForDirectoryMs;
  for (let polls = 0; clock.now() < deadline && (await isInUse()); polls += 1) {
    if (polls === 0)
      warn(`${directory} is in use: waiting up to ${waitForDirectoryMs} ms for its holder to stop`);
    await sleep(clock, POLL_MS, signal);
    signal.throwIfAborted();
  }
}
