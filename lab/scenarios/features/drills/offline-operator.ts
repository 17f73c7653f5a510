import { adoptGroup } from '../../../../src/host/adopt-group.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { LogPosition } from '../../../../src/storage/contract.ts';
import { RecoveryRefused } from '../../../../src/storage/errors.ts';
import type { NewMember } from '../../../../src/storage/offline/new-members.ts';
import { recoverPrepared } from '../../../../src/storage/offline/recover-cluster.ts';
import { restorePrepared } from '../../../../src/storage/offline/restore-backup.ts';
import type { ClusterSpec } from '../../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import { DIRECTORY } from '../../../worlds/world/simulated/machine.ts';
import type { Salvaged } from './verify-directory.ts';
import { combine, diskWithFile, folderOf, hasFiles, runTool, type Tool } from './workbench.ts';

const OUT = '/out';
const BACKUP = '/backup';
const MADE = '/made';

/** The directories of a new cluster. */
export interface NewDirectories {
  readonly last: LogPosition;
  /** Returns a disk that holds this member's directory as its data directory. */
  diskOf(id: NodeId): DiskCopy;
}

/**
 * Uses `kontiki restore`, `recover` and `adopt` as docs/reference/recovery.md describes. Throws if a tool misbehaves. The lab's
 * state machine only wraps that of coordination, so it gets no floor for its tokens: `service/group-restores.ts` checks that.
 */
export class OfflineOperator {
  readonly #random: SimulatedRandom;
  readonly #isInterrupted: boolean;

  constructor(random: SimulatedRandom, isInterrupted: boolean) {
    this.#random = random;
    this.#isInterrupted = isInterrupted;
  }

  /** Restores a backup, after checking that a damaged copy of it is refused. */
  async restore(
    bytes: Uint8Array,
    members: readonly NewMember[],
    { backend, shards }: ClusterSpec,
  ): Promise<NewDirectories> {
    const tool: Tool<LogPosition> = async (platform) =>
      (await restorePrepared({ backup: BACKUP, out: OUT, members, backend, shards, platform })).last;
    const at = this.#random.integer(0, bytes.length);
    const flipped = bytes.map((byte, offset) => (offset === at ? byte ^ 1 : byte));
    const damaged = this.#random.chance(500) ? flipped : bytes.subarray(0, at);
    await this.#expectRefusal(
      `restore of a backup damaged at byte ${at}`,
      diskWithFile(BACKUP, damaged),
      tool,
    );
    return this.#create(diskWithFile(BACKUP, bytes), tool);
  }

  /**
   * Recovers a group from the survivors and from the data that they have quarantined. A directory that may be
   * empty or damaged is left out if the tool cannot use it. Returns null if no directory is left.
   */
  async recover(
    salvaged: readonly Salvaged[],
    members: readonly NewMember[],
    group: GroupId,
  ): Promise<NewDirectories | null> {
    const disk = combine(salvaged.map((one) => one.disk));
    const certain = salvaged.filter(({ holding }) => holding !== null).map(({ directory }) => directory);
    const quarantined = disk.files.folders.filter((path) => /\/damaged-\d+$/.test(path));
    let survivors = [...salvaged.map(({ directory }) => directory), ...quarantined];
    while (survivors.length > 0) {
      const options = { survivors, out: OUT, members, group };
      let chosen = '';
      try {
        const report = await this.run(disk, (platform) => recoverPrepared({ ...options, platform }));
        if (hasFiles(report.disk, OUT)) throw new Error('recover created a cluster without a confirmation');
        const { phrase: confirm, last } = report.value.account;
        chosen = report.value.account.chosen.directory;
        return await this.#create(disk, async (platform) => {
          const { cluster } = await recoverPrepared({ ...options, confirm, platform });
          if (cluster === null) throw new Error('recover did not accept the phrase of its own report');
          return last;
        });
      } catch (error) {
        if (!(error instanceof RecoveryRefused)) throw error;
        const isBlamed = (path: string): boolean =>
          !certain.includes(path) && (path === chosen || new RegExp(`${path}[ :,]`).test(error.message));
        if (survivors.some(isBlamed)) survivors = survivors.filter((path) => !isBlamed(path));
        else if (certain.length === 0) return null;
        else throw error;
      }
    }
    return null;
  }

  /** Moves a member's new directory into its host's, and returns the host's disk. */
  async adopt(member: DiskCopy, host: DiskCopy): Promise<DiskCopy> {
    const given = combine([folderOf(member, DIRECTORY, MADE), host]);
    const adopt =
      (replace: boolean): Tool<unknown> =>
      (platform) =>
        adoptGroup({ made: MADE, into: DIRECTORY, replace, platform });
    if (this.#random.chance(200)) await this.#expectRefusal('adopt without --replace', given, adopt(false));
    let { disk, durationUs } = await this.run(given, adopt(true));
    if (this.#isInterrupted) {
      disk = await this.#interrupt(given, adopt(true), durationUs);
      if (hasFiles(disk, MADE)) ({ disk } = await this.run(disk, adopt(true)));
    }
    if (hasFiles(disk, `${MADE}/identity`)) throw new Error('adopt left a second copy of the replica');
    return folderOf(disk, DIRECTORY);
  }

  /** Runs a tool to its end, and throws its error if it fails. */
  async run<T>(given: DiskCopy, tool: Tool<T>): Promise<{ value: T; disk: DiskCopy; durationUs: number }> {
    const { outcome, ...rest } = await runTool(given, this.#random, tool);
    if (outcome === null) throw new Error('an offline tool did not finish');
    if (outcome.status === 'rejected') throw outcome.reason;
    return { value: outcome.value, ...rest };
  }

  /** Runs a tool that creates all directories or none. Whatever an interrupted run has published is used. */
  async #create(given: DiskCopy, tool: Tool<LogPosition>): Promise<NewDirectories> {
    const { value: last, durationUs, disk: complete } = await this.run(given, tool);
    const left = this.#isInterrupted ? await this.#interrupt(given, tool, durationUs) : complete;
    const disk = left.files.folders.includes(OUT) ? left : complete;
    if (!hasFiles(disk, OUT))
      throw new Error('the directories of the new cluster did not survive a power loss');
    return { last, diskOf: (id) => folderOf(disk, `${OUT}/${id}`, DIRECTORY) };
  }

  /** Half of the interruptions fall into the last fifth of the run, in which a tool publishes its result. */
  async #interrupt(given: DiskCopy, tool: Tool<unknown>, durationUs: number): Promise<DiskCopy> {
    const fromUs = this.#random.chance(500) ? Math.floor(0.8 * durationUs) : 0;
    return (await runTool(given, this.#random, tool, this.#random.integer(fromUs, durationUs + 1))).disk;
  }

  async #expectRefusal(what: string, given: DiskCopy, tool: Tool<unknown>): Promise<void> {
    const { outcome, disk } = await runTool(given, this.#random, tool);
    if (outcome?.status !== 'rejected') throw new Error(`${what} was not refused`);
    if (!(outcome.reason instanceof RecoveryRefused))
      throw new Error(`${what} failed with an undocumented error: ${messageOf(outcome.reason)}`);
    if (hasFiles(disk, OUT)) throw new Error(`${what} was refused, but created directories`);
  }
}
