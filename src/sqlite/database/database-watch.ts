import type { Clock } from '../../platform/clock.ts';
import { fileIdOf } from '../../platform/files/node-file-probes.ts';
import { Timer } from '../../platform/timer.ts';

/** If the whole data directory is being deleted, the node needs this long to notice that its log is gone too. */
const CHECKS_BEFORE_REPORT = 3;

/**
 * Notices that another program has deleted or replaced a file of the open database. The writer would go on with its
 * descriptors, but a new query process would open an empty or outdated database.
 */
export class DatabaseWatch {
  readonly #paths: readonly string[];
  readonly #timer: Timer;
  readonly #intervalMs: number | undefined;
  readonly #onLost: (why: string) => void;
  #ids: ReturnType<typeof fileIdOf>[] | null = null;
  #stops = 0;

  /** @param intervalMs - See `Disk.checkIntervalMs`. */
  constructor(path: string, clock: Clock, intervalMs: number | undefined, onLost: (why: string) => void) {
    this.#paths = [path, `${path}-wal`, `${path}-shm`];
    this.#timer = new Timer(clock);
    this.#intervalMs = intervalMs;
    this.#onLost = onLost;
  }

  /** Call it when a writer has opened the files. */
  start(): void {
    if (this.#intervalMs === undefined) return;
    this.#ids = this.#paths.map(fileIdOf);
    this.#schedule(this.#intervalMs, 0);
  }

  stop(): void {
    this.#stops += 1;
    this.#ids = null;
    this.#timer.stop();
  }

  /** Call it when the writer has died. Until the next one has opened, the last reader to close deletes the WAL, as it may. */
  pauseUntil(reopened: () => Promise<unknown>): void {
    if (this.#ids === null || this.findLoss() !== null) return;
    this.stop();
    const stops = this.#stops;
    reopened().then(
      () => stops === this.#stops && this.start(),
      () => {},
    );
  }

  /** Describes the loss, or returns null if the files are those that the writer has open. */
  findLoss(): string | null {
    const ids = this.#ids;
    if (ids === null) return null;
    for (const [at, path] of this.#paths.entries()) {
      const id = fileIdOf(path);
      // An I/O error proves no loss, whether it happens now or happened at the start.
      if (ids[at] === undefined) ids[at] = id;
      if (id !== undefined && id !== ids[at]) return `${path} was deleted or replaced`;
    }
    return null;
  }

  #schedule(intervalMs: number, findings: number): void {
    this.#timer.start(intervalMs, () => {
      const why = this.findLoss();
      if (why !== null && findings >= CHECKS_BEFORE_REPORT) this.#onLost(why);
      else this.#schedule(intervalMs, why === null ? 0 : findings + 1);
    });
  }
}
