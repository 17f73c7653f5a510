import type { BootActions } from '../../node/base/boot.ts';
import { type BootService, Change } from '../../node/base/service.ts';
import type { Negotiation } from '../../node/negotiation/negotiation.ts';
import type { PluginBoot, PluginNode } from '../../node/runtime/plugin.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId, NodeId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum, quorumValue } from '../../raft/membership/quorum.ts';
import { isSilent } from '../../raft/replication/presence.ts';
import type { RaftState } from '../../raft/state.ts';
import { type GroupSpace, groupSpaceOf } from '../../storage/local-files.ts';
import { budgetOf, encodeRoom, isCramped, isLow, parseRoom, roomOf, type StorageUsage } from './disk-room.ts';
import type { DiskRoom, DiskUsage, RoomSource, SharedRoom, SpaceHooks } from './disk-usage.ts';

type DiskBudgetParts = Pick<PluginNode, 'disk' | 'taker'>;

const REPORT = 'disk-room';
const MEASURE_EVERY_MS = 500;
/** A report can be lost, so it is sent this many times. After that, an idle group sends nothing. */
const REPEATS = 3;
/** An idle member reports only a change of at least this share. */
const CHANGE_MIN = 1 / 32;
/** The estimated growth for each byte of an untried command. It allows for indexes and half-empty pages. */
const UNTRIED_GROWTH = 16;
/** SQLite's limit on the size of a row. */
const ROW_BYTES_MAX = 1e9;
const NO_ROOM: DiskRoom = { databaseBytesMax: 0, filesBytesMax: 0, unvacuumedBytesMax: 0, diskBytes: 0 };

/**
 * Knows how far the database may grow, so that this member and a quorum can still apply, checkpoint and snapshot it. Disks
 * differ between replicas, so they may decide what is proposed, but never what is applied.
 *
 * **Why a late report is good enough.** Members report sizes that the database may reach, and not their free space. Those
 * hardly change as entries are applied, so the report of a member that lags covers the entries that it still lacks. Only
 * other users of the disk can make it wrong, and the member's writer then pauses.
 *
 * A member that has not reported counts as having the same room as this one.
 */
export class DiskBudget implements BootService, Pick<RoomSource, 'room' | 'admitsUntried'> {
  readonly watches = Change.cluster;
  readonly #state: RaftState;
  readonly #negotiation: Negotiation;
  readonly #writer: SpaceHooks;
  readonly #parts: DiskBudgetParts;
  readonly #holds: PluginBoot['holds'];
  /** Absent unless the snapshots are files of Kontiki's own storage. */
  readonly #groupSpace: GroupSpace | undefined;
  readonly #timer: Timer;
  readonly #input: BootActions['input'];
  readonly #reports = new Map<NodeId, DiskRoom>();
  #own: { readonly usage: DiskUsage; readonly room: DiskRoom; readonly budgetBytes: number } | null = null;
  #shared: SharedRoom | null = null;
  #sent = { room: NO_ROOM, lastIndex: 0, repeats: REPEATS };
  #isMeasuring = false;
  #isCramped = false;
  /** The growth that was set aside for untried commands so far, and the part of it that a measurement has included. */
  #untriedBytes = 0;
  #measuredBytes = 0;
  /** An earlier value of `#untriedBytes`, with the end of the log at that time. */
  #untriedUpTo: { readonly bytes: number; readonly index: Index } = { bytes: 0, index: 0 };

  constructor(writer: SpaceHooks, parts: DiskBudgetParts, boot: PluginBoot) {
    this.#input = boot.actions.input;
    this.#state = boot.core.state;
    this.#negotiation = boot.negotiation;
    this.#writer = writer;
    this.#parts = parts;
    this.#holds = boot.holds;
    this.#groupSpace = groupSpaceOf(boot.snapshots);
    this.#timer = new Timer(boot.clock);
    boot.negotiation.handle(REPORT, ({ id }, body) => {
      const room = parseRoom(body);
      if (room !== null) this.#reports.set(id, room);
      this.#update();
    });
  }

  /** How much the database file may still grow, or null if no limit is known. */
  get growthBytesMax(): number | null {
    const [own, shared] = [this.#own, this.#shared];
    return own && shared && Math.max(0, shared.databaseBytesMax - own.usage.databaseBytes);
  }

  /** The latest measurement of this member's database, or null if there is none. */
  get usage(): DiskUsage | null {
    return this.#own?.usage ?? null;
  }

  get spareSnapshotBytes(): number {
    const { snapshotBytes = 0, neededSnapshotBytes = 0 } = this.#groupSpace ?? {};
    return snapshotBytes - neededSnapshotBytes;
  }

  begin(): void {
    this.#tick();
  }

  /** A new leader or member may lack this member's report. */
  afterDrain(): boolean {
    this.#sent.repeats = REPEATS;
    this.#update();
    return false;
  }

  room(): SharedRoom | null {
    return this.#shared;
  }

  admitsUntried(bytes: number): boolean {
    const { growthBytesMax } = this;
    if (this.#own === null || growthBytesMax === null) return true;
    const untriedBytes = this.#untriedBytes + UNTRIED_GROWTH * bytes;
    // An update by key can copy a stored value of any size into another column.
    const copiedBytes = Math.min(this.#own.usage.databaseBytes, ROW_BYTES_MAX);
    if (untriedBytes - this.#measuredBytes + copiedBytes > growthBytesMax) return false;
    this.#untriedBytes = untriedBytes;
    return true;
  }

  #tick(): void {
    this.#timer.start(MEASURE_EVERY_MS, () => this.#tick());
    this.#setHandicap(this.#writer.isPaused || this.#isCramped);
    if (this.#writer.isPaused) this.#report(NO_ROOM);
    if (!this.#isMeasuring) void this.#measure();
  }

  #setHandicap(isPresent: boolean): void {
    if (isPresent !== this.#state.fitness.handicaps.includes('state-space'))
      this.#input((now, core) => core.setHandicap(now, 'state-space', isPresent));
  }

  async #measure(): Promise<void> {
    const state = this.#state;
    const includesUntried = state.appliedIndex >= Math.min(this.#untriedUpTo.index, state.log.lastIndex);
    const before = this.#storageUsage;
    this.#isMeasuring = true;
    const usage = await this.#writer.measure();
    this.#isMeasuring = false;
    if (usage === null || !this.#timer.isRunning) return;
    // The log must not take the space of a checkpoint that has to wait, or the WAL could never be freed.
    if (this.#groupSpace !== undefined)
      this.#groupSpace.keptFreeBytes =
        usage.blockedWalBytes && Math.max(0, usage.databaseBytes - usage.fileBytes);
    const storage = this.#storageUsage;
    // The free space may or may not include a snapshot that was deleted meanwhile.
    if (storage === null || before === null || storage.snapshotBytes < before.snapshotBytes) return;
    if (includesUntried) {
      this.#measuredBytes = this.#untriedUpTo.bytes;
      this.#untriedUpTo = { bytes: this.#untriedBytes, index: state.log.lastIndex };
    }
    this.#own = { usage, room: roomOf(usage, storage), budgetBytes: budgetOf(usage, storage) };
    if (isLow(usage, this.#own.room)) this.#holds.yield();
    this.#update();
    if (!this.#writer.isPaused) this.#report(this.#own.room);
  }

  stop(): void {
    this.#timer.stop();
    if (this.#groupSpace !== undefined) this.#groupSpace.keptFreeBytes = 0;
  }

  /** Null while a storage of another kind writes a snapshot, which has then taken an unknown part of its space. */
  get #storageUsage(): StorageUsage | null {
    if (this.#groupSpace === undefined && this.#parts.taker.isWriting) return null;
    const latestSnapshotBytes = this.#state.snapshot?.size ?? 0;
    const { snapshotBytes = latestSnapshotBytes, neededSnapshotBytes = latestSnapshotBytes } =
      this.#groupSpace ?? {};
    return { reserveBytes: this.#reserveBytes, snapshotBytes, neededSnapshotBytes, latestSnapshotBytes };
  }

  get #reserveBytes(): number {
    return this.#parts.disk.last?.enoughBytes ?? 0;
  }

  #report(room: DiskRoom): void {
    const { self, log } = this.#state;
    const sizes = [room.databaseBytesMax, this.#sent.room.databaseBytesMax];
    if (log.lastIndex !== this.#sent.lastIndex || Math.min(...sizes) < (1 - CHANGE_MIN) * Math.max(...sizes))
      this.#sent = { room, lastIndex: log.lastIndex, repeats: REPEATS };
    if (this.#sent.repeats === 0) return;
    this.#sent.repeats -= 1;
    // Any member can serve a transaction, or be the next leader.
    for (const member of members(currentConfiguration(this.#state)))
      if (member.id !== self.id) this.#negotiation.send(member, REPORT, encodeRoom(room));
  }

  #update(): void {
    const state = this.#state;
    const configuration = currentConfiguration(state);
    const ids = members(configuration).map(({ id }) => id);
    for (const id of this.#reports.keys()) if (!ids.includes(id)) this.#reports.delete(id);
    if (this.#own === null) return;
    const { usage, room: own } = this.#own;
    const answers = (member: MemberId): boolean => state.role !== 'leader' || !isSilent(state, member);
    // The room of a member that is down must not admit a write that would pause the remaining quorum.
    const counts = isQuorum(configuration, answers) ? answers : () => true;
    const ofQuorum = (name: keyof DiskRoom): number =>
      quorumValue(configuration, (member) =>
        counts(member) ? (this.#reports.get(member.id) ?? own)[name] : 0,
      );
    const limit = (name: keyof DiskRoom): number => Math.min(own[name], ofQuorum(name));
    this.#isCramped = isCramped(usage, own, ofQuorum('databaseBytesMax'));
    const [databaseBytesMax, filesBytesMax] = [limit('databaseBytesMax'), limit('filesBytesMax')];
    const member =
      ids.find((id) => this.#reports.get(id)?.databaseBytesMax === databaseBytesMax) ?? state.self.id;
    this.#shared = Number.isFinite(databaseBytesMax)
      ? {
          databaseBytesMax,
          filesBytesMax,
          unvacuumedBytesMax: limit('unvacuumedBytesMax'),
          diskBytes: this.#reports.get(member)?.diskBytes || own.diskBytes,
          member,
          freeBytesMin: this.#freeBytesMin(usage, filesBytesMax),
          ownBudgetBytes: this.#own.budgetBytes,
          usedBytes: usage.usedBytes,
        }
      : null;
  }

  #freeBytesMin(
    { freeBytes, fileBytes, walBytes, blockedWalBytes, headroomBytes }: DiskUsage,
    filesBytesMax: number,
  ): number {
    // Only the free space shows the temporary files of a trial, so a large disk lends it no more than the quorum has.
    const lentBytes = Math.max(headroomBytes, filesBytesMax + blockedWalBytes - fileBytes - walBytes);
    // A write that needs next to no space must be able to run on a disk that is already below the reserve.
    return Math.max(freeBytes - lentBytes, Math.min(this.#reserveBytes, freeBytes / 2));
  }
}
