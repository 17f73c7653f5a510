import type { GroupId } from '../raft/identity.ts';
import type { DirectoryLoss, LocalFiles, QuarantinedCopy } from '../storage/local-files.ts';
import type { GroupRegistry } from './group-registry.ts';

export const placeOfLog = (log: GroupId): string => `the log ${log} of the same storage`;

/**
 * Gives each group its view of a shared storage's files. The groups give up a lost directory together, because the
 * program may end when one of them stops, and would take another group's last copy with it.
 */
export class SharedFiles {
  readonly #files: LocalFiles;
  readonly #registry: GroupRegistry;
  /** The views of the open groups that may hold a last copy. */
  readonly #holders = new Set<LocalFiles>();
  readonly #waiting: (() => void)[] = [];
  #isLost = false;
  #listing: Promise<readonly QuarantinedCopy[]> | null = null;

  constructor(files: LocalFiles, registry: GroupRegistry) {
    this.#files = files;
    this.#registry = registry;
  }

  /** Whether the directory is lost and a group may hold a last copy. The storage must not be reopened then. */
  get isHeld(): boolean {
    return this.#isLost && this.#holders.size > 0;
  }

  async findLoss(): Promise<DirectoryLoss | null> {
    const loss = await this.#files.findLoss();
    this.#isLost ||= loss !== null;
    return loss;
  }

  /** Pass the result to `release` when the group closes. */
  viewOf(group: GroupId): LocalFiles {
    const view: LocalFiles = {
      ...this.#files,
      findLoss: async () => {
        const loss = await this.findLoss();
        return (
          loss && {
            ...loss,
            abandon: (wasMember) => this.#releaseAndWait(view).then(() => loss.abandon(wasMember)),
          }
        );
      },
      quarantined: () => this.#quarantinedOf(group),
    };
    this.#holders.add(view);
    return view;
  }

  release(view: LocalFiles): void {
    this.#holders.delete(view);
    if (this.#holders.size === 0) for (const resume of this.#waiting.splice(0)) resume();
  }

  #releaseAndWait(view: LocalFiles): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.release(view);
    });
  }

  async #quarantinedOf(group: GroupId): Promise<QuarantinedCopy[]> {
    // The groups of a host ask at about the same time, and the folders are the same for all.
    this.#listing ??= this.#files.quarantined().finally(() => {
      this.#listing = null;
    });
    const copies = [...(await this.#listing)];
    for (const { log } of this.#registry.quarantinedOf(group))
      copies.push({ place: placeOfLog(log), bytes: await this.#files.bytesOfLog(log) });
    return copies;
  }
}
