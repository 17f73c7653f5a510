import { accessSync, constants, mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { type DirectoryImage, writeImage } from './directory-image.ts';

/**
 * Returns the directory in which the state machine that is being created must keep its files. Call it in the
 * `stateMachine` or `previous` function of `underFaults`. The directory exists, and holds the files that survived
 * the replica's last crash. Its path changes with every start, and `underFaults` removes it.
 *
 * @throws Error if it is called anywhere else.
 */
export function replicaDirectory(): string {
  const provide = shared[PROVIDER];
  if (provide !== undefined) return provide();
  throw new Error(
    'replicaDirectory() can be called only while underFaults calls `stateMachine` or `previous`',
  );
}

/** The provider is global, because the `kontiki` command and the module that it tests may load different copies. */
const PROVIDER = Symbol.for('kontiki.replicaDirectory');
const shared = globalThis as { [PROVIDER]?: () => string };

/** The temporary directories of one test. Nothing is created until a state machine asks for its directory. */
export class Directories {
  #root: string | null = null;
  #count = 0;

  /** Calls `create`, during which `replicaDirectory()` returns a new directory with the content of `image`. */
  provide<T>(
    image: DirectoryImage,
    create: () => T,
  ): { readonly created: T; readonly directory: string | null } {
    let directory: string | null = null;
    shared[PROVIDER] = () => (directory ??= this.#make(image));
    try {
      const created = create();
      return { created, directory };
    } finally {
      Reflect.deleteProperty(shared, PROVIDER);
    }
  }

  /** The clean-up also runs when the process exits, because a test runner abandons a test that has timed out. */
  readonly removeAll = (): void => {
    if (this.#root === null) return;
    process.off('exit', this.removeAll);
    removeDirectory(this.#root);
    this.#root = null;
  };

  #make(image: DirectoryImage): string {
    if (this.#root === null) {
      this.#root = mkdtempSync(join(parentDirectory(), 'kontiki-under-faults-'));
      process.on('exit', this.removeAll);
    }
    this.#count += 1;
    const directory = join(this.#root, String(this.#count));
    mkdirSync(directory);
    writeImage(directory, image);
    return directory;
  }
}

export function removeDirectory(directory: string): void {
  try {
    rmSync(directory, { recursive: true, force: true, maxRetries: 2 });
  } catch {
    // Windows cannot remove a file that a state machine has left open. That must not replace the test's verdict.
  }
}

const IN_MEMORY = '/dev/shm';
const FREE_BYTES_MIN = 2 ** 30;

/** Prefers a file system in memory, because real syncs take most of the time and make no difference to the test. */
function parentDirectory(): string {
  if (process.platform !== 'linux' || process.env.TMPDIR !== undefined) return tmpdir();
  try {
    accessSync(IN_MEMORY, constants.W_OK);
    const { bavail, bsize } = statfsSync(IN_MEMORY);
    return bavail * bsize >= FREE_BYTES_MIN ? IN_MEMORY : tmpdir();
  } catch {
    return tmpdir();
  }
}
