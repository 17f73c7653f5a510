import type { TimerHandle } from '../../../platform/clock.ts';
import { sizes } from '../../../platform/sizes.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { type ReclaimableShard, reclaimFiles } from './reclaim-files.ts';

/**
 * A search for files to reclaim examines every log that pins one. After a search that examined many logs, the
 * next one waits this long for each of them, so that the searches take a fixed share of the time however many
 * logs there are.
 */
const PAUSE_MS_PER_LOG = 0.5;
const RECLAIM_FAILED = 'mostly obsolete segment files could not be reclaimed';

/**
 * Deletes the obsolete data of one shard in the background, one job at a time. No write waits for it, because
 * obsolete data is ignored anyway, and whatever a crash leaves is deleted after the next open.
 */
export class Compactor {
  readonly #shard: ReclaimableShard;
  #jobs: Promise<void> = Promise.resolve();
  #isReclaimScheduled = false;
  #pause: TimerHandle | null = null;

  constructor(shard: ReclaimableShard) {
    this.#shard = shard;
  }

  /** Deletes the blocks and snapshots that a durable compaction point made obsolete. */
  compact(group: GroupId, { index, lowestNumber }: Pick<FloorRecord, 'index' | 'lowestNumber'>): void {
    const { host, backend } = this.#shard;
    const what = 'data made obsolete by a snapshot could not be deleted';
    this.#run(what, async () => {
      await host
        .dropSnapshotsBelow(group, index)
        .catch((cause: unknown) => host.logOf(group)?.fail(what, cause));
      await backend.dropBelow(group, lowestNumber);
      this.#scheduleReclaim();
    });
  }

  /**
   * Deletes all blocks of a log that is no longer written. Since jobs run one at a time, none of its entries is
   * being copied to a newer file when the promise resolves. It never rejects: an error fails the storage.
   *
   * @param onGone - See `Backend.dropGroup`.
   */
  dropLog(group: GroupId, onGone: () => void): Promise<void> {
    const shard = this.#shard;
    const { backend, host } = shard;
    return this.#run('the blocks of a deleted log could not be deleted', async () => {
      const isCommitNeeded = await backend.dropGroup(group, onGone);
      if (isCommitNeeded && host.failure === null) await shard.submitFill(() => backend.commitDrops());
      this.#scheduleReclaim();
    });
  }

  /** See `Backend.setApart`. An error fails the storage. */
  setApart(group: GroupId): Promise<void> {
    const shard = this.#shard;
    return this.#run('a new file could not be started', () =>
      shard.submitFill(async () => shard.backend.setApart?.(group)),
    );
  }

  /** Frees the space of a dropped log without the usual delays. An error fails the storage. */
  reclaimNow(group: GroupId): Promise<void> {
    return this.#run(RECLAIM_FAILED, async () => {
      await this.#shard.backend.reclaim?.(group);
      await reclaimFiles(this.#shard);
    });
  }

  /** Looks for files to reclaim again, because a log was opened whose entries could not be copied before. */
  logOpened(): void {
    this.#run(RECLAIM_FAILED, async () => this.#scheduleReclaim());
  }

  /** Resolves once no job is left. Call it only when the shard is closing. */
  async idle(): Promise<void> {
    if (this.#pause !== null) this.#shard.host.clock.clearTimer(this.#pause);
    for (let jobs: Promise<void> | null = null; jobs !== this.#jobs;) {
      jobs = this.#jobs;
      await jobs;
    }
  }

  /**
   * Schedules `reclaimFiles`, which frees mostly obsolete segment files, to run after the pending jobs, so that
   * it runs once for all of them. Call it only from a job.
   */
  #scheduleReclaim(): void {
    if (this.#isReclaimScheduled) return;
    this.#isReclaimScheduled = true;
    if (this.#pause === null) this.#reclaim();
  }

  #reclaim(): void {
    this.#run(RECLAIM_FAILED, async () => {
      const examined = await reclaimFiles(this.#shard);
      this.#isReclaimScheduled = false;
      if (examined <= sizes.unpacedReclaimLogsMax || this.#shard.isClosing) return;
      this.#pause = this.#shard.host.clock.setTimer(Math.ceil(examined * PAUSE_MS_PER_LOG), () => {
        this.#pause = null;
        if (this.#isReclaimScheduled) this.#reclaim();
      });
    });
  }

  #run(what: string, job: () => Promise<void>): Promise<void> {
    const { host, backend } = this.#shard;
    this.#jobs = this.#jobs.then(async () => {
      if (host.failure === null) await job().catch((cause: unknown) => host.fail(what, cause, backend));
    });
    return this.#jobs;
  }
}
