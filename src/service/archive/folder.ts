import { dirname } from 'node:path';
import type { Clock } from '../../platform/clock.ts';
import type { DirectoryLock, Disk, DiskFile } from '../../platform/disk.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { sleep } from '../../platform/timer.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { type FileKind, fileName, kindOf, numberOf } from './format.ts';

/** Hidden files, the folder's lock, and what a system puts on a new volume. */
const HARMLESS_NAME =
  /^(\..*|lock|lost\+found|Thumbs\.db|desktop\.ini|System Volume Information|\$RECYCLE\.BIN)$/;
const LOCK_RETRY_MS = 1000;

/** The folder of an archive, which this process alone writes to. */
export class ArchiveFolder {
  readonly disk: Disk;
  readonly path: string;
  readonly #lock: DirectoryLock;
  #lastNumber: number;

  /**
   * Creates the folder if necessary, and waits while another archive has it. Resolves with null if the signal ends that wait.
   *
   * @throws RecoveryRefused if the folder has other contents.
   */
  static async open(
    path: string,
    { disk, clock }: { readonly disk: Disk; readonly clock: Clock },
    { signal, onWait }: { readonly signal: AbortSignal; onWait(): void },
  ): Promise<ArchiveFolder | null> {
    await disk.makeDirectory(path);
    // A crash may have followed the folder's creation. If the parent is unreadable, someone else has created the folder.
    await disk.syncDirectory(dirname(path)).catch((error: unknown) => {
      if (codeOf(error) !== 'EACCES') throw error;
    });
    refuseOtherContents(path, await disk.list(path));
    while (!signal.aborted) {
      const lock = await disk.lock(path).catch((error: unknown) => {
        if (codeOf(error) !== 'ELOCKED') throw error;
        return null;
      });
      if (lock !== null) return ArchiveFolder.#take(path, disk, lock);
      onWait();
      await sleep(clock, LOCK_RETRY_MS, signal);
    }
    return null;
  }

  static async #take(path: string, disk: Disk, lock: DirectoryLock): Promise<ArchiveFolder> {
    try {
      const names = await disk.list(path);
      for (const name of names) if (kindOf(name) === 'partial') await disk.remove(`${path}/${name}`);
      const lastNumber = names.reduce((highest, name) => Math.max(highest, numberOf(name)), 0);
      return new ArchiveFolder(path, disk, lock, lastNumber);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  private constructor(path: string, disk: Disk, lock: DirectoryLock, lastNumber: number) {
    this.path = path;
    this.disk = disk;
    this.#lock = lock;
    this.#lastNumber = lastNumber;
  }

  async create(kind: FileKind, date: number): Promise<{ readonly name: string; readonly file: DiskFile }> {
    this.#lastNumber += 1;
    const name = fileName(this.#lastNumber, date, kind);
    return {
      name,
      file: await this.disk.open(this.pathOf(name), { create: true, exclusive: true, isPrivate: true }),
    };
  }

  pathOf(name: string): string {
    return `${this.path}/${name}`;
  }

  close(): Promise<void> {
    return this.#lock.release();
  }
}

/** Git is told to ignore the whole folder, which would hide a user's own files. */
function refuseOtherContents(path: string, names: readonly string[]): void {
  const other = names.find((name) => !HARMLESS_NAME.test(name));
  if (other === undefined || names.some((name) => kindOf(name) !== undefined)) return;
  throw new RecoveryRefused(
    'target-exists',
    `${path} holds ${other}, and is no archive. Give the archive a folder of its own, such as ${path}/archive`,
  );
}
