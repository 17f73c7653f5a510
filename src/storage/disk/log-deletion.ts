import type { GroupId } from '../../raft/identity.ts';
import type { LogHost } from './log/group-log.ts';
import { removeFloor } from './metadata/floor-file.ts';
import type { RecordSources } from './recovery/group-records.ts';

/**
 * Erases the metadata of deleted logs, once their blocks and snapshots are gone.
 *
 * The storage refuses a log that has blocks or a floor (compaction point) but no hard state, or a watermark
 * that refers to a missing floor, and a standalone node then refuses the whole directory. So the watermark
 * goes first, then the floor, and the hard state last, each durably. After a crash the log still opens, with
 * entries missing, and its hard state keeps it in `groups` until the deletion has been repeated.
 */
export class MetadataEraser {
  readonly #files: RecordSources;
  readonly #host: Pick<LogHost, 'failure' | 'fail'>;
  /** The logs for the next pass, which share its syncs. */
  #waiting = new Map<GroupId, () => void>();
  #passes: Promise<void> = Promise.resolve();

  constructor(files: RecordSources, host: Pick<LogHost, 'failure' | 'fail'>) {
    this.#files = files;
    this.#host = host;
  }

  /** Never rejects. If the promise resolves without a call of `onErased`, the erasure failed. */
  erase(group: GroupId, onErased: () => void): Promise<void> {
    if (this.#waiting.size === 0) {
      this.#passes = this.#passes
        .then(() => this.#pass())
        .catch((cause: unknown) => void this.#host.fail('a deleted log could not be erased', cause));
    }
    this.#waiting.set(group, onErased);
    return this.#passes;
  }

  idle(): Promise<void> {
    return this.#passes;
  }

  async #pass(): Promise<void> {
    const { disk, directory, fileNames, marks, hardStates } = this.#files;
    const logs = this.#waiting;
    this.#waiting = new Map();
    if (this.#host.failure !== null) return;
    await marks.erase([...logs.keys()]);
    // A floor file that cannot be removed concerns only its own log, which keeps its hard state for now.
    for (const group of logs.keys())
      await removeFloor(disk, directory, fileNames.floor(group)).catch(() => logs.delete(group));
    await disk.syncDirectory(directory);
    await hardStates.erase([...logs.keys()]);
    for (const onErased of logs.values()) onErased();
  }
}
