import { clusterOf } from '../../../../src/service/archive/format.ts';
import type { ArchiveSpec } from '../../../model/scenario/archive-spec.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import { ArchiveMachine, type Followed } from './archive-machine.ts';
import { FolderAudit, type FolderCopy } from './folder-audit.ts';
import type { ArchiveWorld } from './written-moments.ts';

/** After several failed backups, an archive waits for up to a minute. */
const CATCHES_UP_WITHIN_MS = 70_000;
const POLL_MS = 100;
const DAMAGED_COPIES = 6;

/** Runs an archive under faults, and checks it. This is the part that a single group and a service have in common. */
export class CheckedArchive {
  readonly machine: ArchiveMachine;
  readonly audit: FolderAudit;
  readonly world: ArchiveWorld;
  readonly #run: SimulatedRun;
  readonly #healed = new AbortController();
  #faults: Promise<void> = Promise.resolve();

  constructor(run: SimulatedRun, spec: ArchiveSpec, followed: Followed) {
    const { simulation } = run;
    const random = simulation.random.stream('the sizes of the archive');
    const { sizes } = simulation;
    simulation.sizes = {
      ...sizes,
      archiveFileBytes: spec.fileBytes ?? sizes.archiveFileBytes,
      sequentialReadBytes: pick(random, [1000, sizes.sequentialReadBytes]),
      backupChunkBytes: pick(random, [700, sizes.backupChunkBytes]),
    };
    this.#run = run;
    this.machine = new ArchiveMachine(run, spec, followed);
    this.audit = new FolderAudit(simulation, this.machine, spec.keepMs);
    this.world = this.machine.world;
  }

  /** @param onCopy - Gets a checked copy of the folder after each fault. */
  start(onCopy: (copy: FolderCopy) => void = () => {}): void {
    this.#faults = this.machine
      .suffer(this.#healed.signal, () => this.audit.check().then(onCopy))
      .catch((error) => this.#run.simulation.fail(error, 'the audit of the archive'));
  }

  heal(): Promise<void> {
    this.#healed.abort();
    return this.#faults;
  }

  /** Waits until the archive has recorded every entry that has been applied so far. */
  async catchUp(): Promise<void> {
    const { logs, moments, verdicts } = this.world;
    const due = [...logs.clusters.values()].map((id) => [id, logs.lastIndexOf(id)] as const);
    const hasAll = (): boolean => {
      const { head, ends = [] } = moments.findLast(({ isRecorded }) => isRecorded) ?? {};
      const endOf = (id: string): number =>
        ends[head?.groups.findIndex(({ clusterId }) => clusterId === id) ?? 0]?.index ?? 0;
      return due.every(([id, index]) => endOf(id) >= index);
    };
    verdicts.require(
      'archive-catches-up',
      await this.until(hasAll),
      () => `the archive lacks entries after ${CATCHES_UP_WITHIN_MS} ms without faults`,
    );
  }

  /** Resolves with false if the condition does not come true in time. */
  async until(condition: () => boolean): Promise<boolean> {
    for (let leftMs = CATCHES_UP_WITHIN_MS; leftMs > 0 && !condition(); leftMs -= POLL_MS)
      await this.#run.simulation.sleep(1000 * POLL_MS);
    return condition();
  }

  /** Stops the archive, which must record a last moment, and checks its folder in every way. */
  async finish(): Promise<FolderCopy> {
    const { logs, verdicts } = this.world;
    const count = logs.count;
    await this.machine.stop();
    this.machine.hardware.crashDisk({ power: true });
    const copy = await this.audit.check();
    const last = copy.moments.at(-1);
    for (const [at, { clusterId, group }] of last?.span.head.groups.entries() ?? []) {
      const next = logs.at(clusterId, 1 + (last?.moment.ends[at]?.index ?? 0));
      verdicts.require(
        'archive-catches-up',
        (next?.order ?? count) >= count,
        () =>
          `the last moment of cluster ${last && clusterOf(last.span.head)} lacks entry ${next?.entry.index} of ${group}, which preceded the stop`,
      );
    }
    await this.audit.checkDates(copy);
    for (let left = DAMAGED_COPIES; left > 0 && last !== undefined; left -= 1)
      await this.audit.checkDamaged(copy);
    return copy;
  }
}
