import type { Clock } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import { Timer } from '../../../platform/timer.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { LogPosition } from '../../contract.ts';
import { SlotFile } from './slot-file.ts';

const IDLE_MS = 10;

/** The durability watermark of one group: the blocks that are known to be durable and acknowledged. */
export interface Watermark {
  /** The number of the highest durable block. */
  readonly durableNumber: number;
  /** The lowest block number that survived the last compaction, or 0 if the log was never compacted. */
  readonly lowestNumber: number;
}

/** The content of one slot. Releases that do not know `committed` ignore it, and omit it when they write. */
interface SlotRecord extends Watermark {
  readonly group: GroupId;
  readonly committed?: LogPosition;
}

const noWatermark: Watermark = { durableNumber: 0, lowestNumber: 0 };

/**
 * The in-memory state of one group's durability watermark (its highest durable block), which is written
 * alternately to two slots of the watermark file.
 */
interface Slots {
  readonly group: GroupId;
  readonly groupJson: string;
  /**
   * The index of the first of two adjacent slots in the watermark file, to which the group's highest durable
   * block number is written alternately.
   */
  firstSlot: number;
  mark: Watermark;
  /** The latest position that is known to be committed, or null if there is none. */
  committed: LogPosition | null;
  isCommittedWritten: boolean;
  /** Which of the group's two slots received the latest watermark, 0 or 1. The next write uses the other. */
  lastWritten: number;
  /** The purpose of the group's queued write, or null if no write is queued. */
  queued: 'watermark' | 'committed' | null;
  /**
   * The durability watermark (highest durable block) that is expected to be set next, encoded in advance
   * while that block syncs.
   */
  prepared: (Pick<Slots, 'mark' | 'committed'> & { readonly bytes: Buffer }) | null;
}

/**
 * The `mark` file, which stores each group's durability watermark: its highest acknowledged block. Recovery
 * uses it to distinguish a lost log tail from one that was never written.
 *
 * The file is written after each acknowledgement, and no write waits for it. It is synced after a short idle
 * period and on close. It is therefore exact after a process kill, and at most slightly stale after power
 * loss. Each group alternates between two slots, because a write may be torn.
 *
 * Each record also carries the group's committed position (`LogStorage.saveCommitted`). A new position is
 * written with the group's next watermark, or by the idle timer if that comes first. It never causes a sync.
 */
export class WatermarkFile {
  readonly #file: SlotFile;
  readonly #timer: Timer;
  readonly #onFailed: (error: unknown) => void;
  readonly #slots = new Map<GroupId, Slots>();
  /** The groups whose record is waiting to be written, oldest change first. */
  readonly #dirty: Slots[] = [];
  /** The groups whose committed position has changed since the idle timer was set. */
  readonly #newlyCommitted = new Set<Slots>();
  #nextSlot = 0;
  /** The first slot of each pair that is durably blank and can be given to a new group. */
  readonly #free: number[] = [];
  #writing: Promise<void> | null = null;
  /** Whether a watermark was written since the idle timer was set. */
  #written = false;
  /** Whether a watermark was set since the idle timer last synced the file. */
  #needsSync = false;
  #closed = false;
  /** Whether the file held nothing but zeros when it was opened. */
  wasBlank = true;

  private constructor(file: SlotFile, clock: Clock, onFailed: (error: unknown) => void) {
    this.#file = file;
    this.#timer = new Timer(clock);
    this.#onFailed = onFailed;
  }

  static async open(
    disk: Disk,
    path: string,
    seed: number,
    platform: { readonly clock: Clock; readonly onFailed: (error: unknown) => void },
  ): Promise<WatermarkFile> {
    const { file, records } = await SlotFile.open(disk, path, seed);
    const marks = new WatermarkFile(file, platform.clock, platform.onFailed);
    marks.#nextSlot = records.length + (records.length % 2);
    for (const [slot, record] of records.entries()) {
      if (record.kind !== 'blank') marks.wasBlank = false;
      if (record.kind !== 'value') continue;
      const { group, durableNumber, lowestNumber, committed } = record.value as SlotRecord;
      const slots = marks.#slots.get(group) ?? marks.#add(group, 0);
      slots.firstSlot = slot - (slot % 2);
      if (committed !== undefined && committed.index > (slots.committed?.index ?? 0))
        slots.committed = committed;
      const other = slots.mark;
      if (durableNumber < other.durableNumber || lowestNumber < other.lowestNumber) continue;
      slots.mark = { durableNumber, lowestNumber };
      slots.lastWritten = slot % 2;
    }
    return marks;
  }

  get groups(): GroupId[] {
    return [...this.#slots.keys()];
  }

  /**
   * Returns a group's durability watermark: its highest durable and lowest live block numbers. Both are zero
   * if none is known.
   */
  find(group: GroupId): Watermark {
    return this.#slots.get(group)?.mark ?? noWatermark;
  }

  /**
   * Advances a group's durability watermark (its highest durable and lowest live block numbers), and writes
   * it in the background. The caller must never decrease either number.
   */
  set(group: GroupId, moved: Partial<Watermark>): void {
    const slots = this.#slots.get(group) ?? this.#add(group, this.#free.pop() ?? this.#allocateSlots());
    // Copy the watermark field by field, because this runs for every log block written, and merging with
    // object spread takes three times as long.
    slots.mark = {
      durableNumber: moved.durableNumber ?? slots.mark.durableNumber,
      lowestNumber: moved.lowestNumber ?? slots.mark.lowestNumber,
    };
    if (slots.queued === null) this.#dirty.push(slots);
    slots.queued = 'watermark';
    this.#needsSync = true;
    if (this.#writing === null) this.#writeNext();
    this.#setTimer();
  }

  /** Returns a group's latest saved committed position, or null if it has none. */
  committedOf(group: GroupId): LogPosition | null {
    return this.#slots.get(group)?.committed ?? null;
  }

  /**
   * Advances a group's committed position, and writes it within `IDLE_MS`. A group without a watermark is
   * ignored, so that a late call cannot bring back a log that was deleted.
   */
  saveCommitted(group: GroupId, position: LogPosition): void {
    const slots = this.#slots.get(group);
    if (slots === undefined || this.#closed) return;
    // `#encode` would write invalid JSON for anything but finite numbers.
    if (!Number.isFinite(position.index) || !Number.isFinite(position.term)) return;
    slots.committed = position;
    slots.isCommittedWritten = false;
    this.#newlyCommitted.add(slots);
    this.#setTimer();
  }

  /**
   * Encodes the record that will mark block `durableNumber` as durable while that block is still syncing, so
   * that `set` only has to write it.
   */
  prepare(group: GroupId, durableNumber: number): void {
    const slots = this.#slots.get(group);
    if (slots === undefined) return;
    const mark = { durableNumber, lowestNumber: slots.mark.lowestNumber };
    const { committed } = slots;
    slots.prepared = { mark, committed, bytes: this.#encode(slots, mark) };
  }

  /** Resolves when every durability watermark passed to `set` so far has been written and synced. */
  async settle(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    await this.#file.sync();
  }

  /** Durably erases the watermarks of groups that are no longer written, and frees their slots. */
  async erase(groups: readonly GroupId[]): Promise<void> {
    const erased = groups.flatMap((group) => this.#slots.get(group) ?? []);
    for (const { group } of erased) this.#slots.delete(group);
    // Only the write in flight can still be for one of these groups, because `#writeNext` skips them.
    await this.#writing;
    await this.#erasePairs(erased.map(({ firstSlot }) => firstSlot));
    for (const { firstSlot } of erased) this.#free.push(firstSlot);
  }

  /**
   * Frees the slots that no group uses, and shortens the file. They are erased again first, because an earlier
   * process may have erased them without a successful sync. Call it once, before the first `set`.
   */
  async freeUnusedSlots(): Promise<void> {
    const used = new Set([...this.#slots.values()].map(({ firstSlot }) => firstSlot));
    const unused: number[] = [];
    for (let slot = this.#nextSlot - 2; slot >= 0; slot -= 2) if (!used.has(slot)) unused.push(slot);
    if (unused.length === 0) return;
    await this.#erasePairs(unused);
    for (const slot of unused) {
      if (slot === this.#nextSlot - 2) this.#nextSlot = slot;
      else this.#free.push(slot);
    }
    await this.#file.truncate(this.#nextSlot);
  }

  async #erasePairs(firstSlots: readonly number[]): Promise<void> {
    for (const first of firstSlots) for (const slot of [first, first + 1]) await this.#file.erase(slot);
    if (firstSlots.length > 0) await this.#file.sync();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer.stop();
    this.#writeCommitted();
    while (this.#writing !== null) await this.#writing;
    try {
      await this.#file.sync();
    } finally {
      await this.#file.close();
    }
  }

  /** Queues a write for each group whose committed position no other write has carried to the file. */
  #writeCommitted(): void {
    for (const slots of this.#newlyCommitted) {
      if (slots.queued !== null || slots.isCommittedWritten) continue;
      slots.queued = 'committed';
      this.#dirty.push(slots);
    }
    this.#newlyCommitted.clear();
    if (this.#writing === null) this.#writeNext();
  }

  /**
   * Writes the record of the next group in the queue. Only one write is in flight at a time, and only each
   * group's latest values are written.
   */
  #writeNext(): void {
    let slots = this.#dirty.shift();
    while (slots !== undefined && this.#slots.get(slots.group) !== slots) slots = this.#dirty.shift();
    if (slots === undefined) return;
    const { mark, committed, prepared } = slots;
    const isPrepared = prepared !== null && isSame(prepared.mark, mark) && prepared.committed === committed;
    const bytes = isPrepared ? prepared.bytes : this.#encode(slots, mark);
    const slot = 1 - slots.lastWritten;
    // A write that only advances the committed position may stay unsynced for long. Such writes all go to the
    // spare slot, so that they cannot tear the slot that holds the synced watermark.
    if (slots.queued === 'watermark') {
      slots.lastWritten = slot;
      slots.prepared = null;
      this.#written = true;
    }
    slots.queued = null;
    slots.isCommittedWritten = true;
    this.#writing = this.#file
      .writeEncoded(slots.firstSlot + slot, bytes)
      .then(this.#onWritten, this.#onWriteFailed);
  }

  readonly #onWritten = (): void => {
    this.#writing = null;
    this.#writeNext();
  };

  readonly #onWriteFailed = (error: unknown): void => {
    this.#writing = null;
    this.#onFailed(error);
  };

  /** Encodes a `SlotRecord`. This runs for every commit, and a template is faster than `JSON.stringify`. */
  #encode({ groupJson, committed }: Slots, { durableNumber, lowestNumber }: Watermark): Buffer {
    const rest =
      committed === null ? '' : `,"committed":{"index":${committed.index},"term":${committed.term}}`;
    return this.#file.encode(
      `{"group":${groupJson},"durableNumber":${durableNumber},"lowestNumber":${lowestNumber}${rest}}`,
    );
  }

  #add(group: GroupId, firstSlot: number): Slots {
    const slots: Slots = {
      group,
      groupJson: JSON.stringify(group),
      firstSlot,
      mark: noWatermark,
      committed: null,
      isCommittedWritten: true,
      lastWritten: 1,
      queued: null,
      prepared: null,
    };
    this.#slots.set(group, slots);
    return slots;
  }

  #allocateSlots(): number {
    this.#nextSlot += 2;
    return this.#nextSlot - 2;
  }

  #setTimer(): void {
    if (!this.#closed) this.#timer.startIfIdle(IDLE_MS, () => this.#onIdle());
  }

  /**
   * Handles the idle timer, and writes the committed positions that are still waiting. If a watermark was
   * written since the timer was set, restarts the timer. Otherwise syncs any watermarks that are not synced.
   */
  #onIdle(): void {
    this.#writeCommitted();
    if (this.#written) {
      this.#written = false;
      this.#setTimer();
    } else if (this.#needsSync) {
      this.#needsSync = false;
      this.settle().catch((error: unknown) => this.#onFailed(error));
    }
  }
}

function isSame(a: Watermark, b: Watermark): boolean {
  return a.durableNumber === b.durableNumber && a.lowestNumber === b.lowestNumber;
}
