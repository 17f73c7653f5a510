import type { Clock, TimerHandle } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { GroupId } from '../../../raft/identity.ts';
import { SlotFile } from './slot-file.ts';

const IDLE_MS = 10;

/** The durability watermark of one group: the blocks that are known to be durable and acknowledged. */
export interface Watermark {
  /** The number of the highest durable block. */
  readonly durableNumber: number;
  /** The lowest block number that survived the last compaction, or 0 if the log was never compacted. */
  readonly lowestNumber: number;
}

const noWatermark: Watermark = { durableNumber: 0, lowestNumber: 0 };

/**
 * The in-memory state of one group's durability watermark (its highest durable block), which is written
 * alternately to two slots of the watermark file.
 */
interface Slots {
  readonly group: GroupId;
  /**
   * The index of the first of two adjacent slots in the watermark file, to which the group's highest durable
   * block number is written alternately.
   */
  firstSlot: number;
  mark: Watermark;
  /**
   * Which of the group's two slots in the watermark file was written last, 0 or 1. The next write uses the
   * other.
   */
  lastWritten: number;
  isDirty: boolean;
  /**
   * The durability watermark (highest durable block) that is expected to be set next, encoded in advance
   * while that block syncs.
   */
  prepared: { readonly mark: Watermark; readonly bytes: Buffer } | null;
}

/**
 * The `mark` file, which stores each group's durability watermark: its highest acknowledged block. Recovery
 * uses it to distinguish a lost log tail from one that was never written.
 *
 * The file is written after each acknowledgement, and no write waits for it. It is synced after a short idle
 * period and on close. It is therefore exact after a process kill, and at most slightly stale after power
 * loss. Each group alternates between two slots, because a write may be torn.
 */
export class WatermarkFile {
  readonly #file: SlotFile;
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  readonly #slots = new Map<GroupId, Slots>();
  /**
   * The groups whose durability watermark (highest durable block) has changed but is not written yet, oldest
   * change first.
   */
  readonly #dirty: Slots[] = [];
  #nextSlot = 0;
  #writing: Promise<void> | null = null;
  #written = false;
  #timer: TimerHandle | null = null;
  #closed = false;

  private constructor(file: SlotFile, clock: Clock, onFailed: (error: unknown) => void) {
    this.#file = file;
    this.#clock = clock;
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
      if (record.kind !== 'value') continue;
      const { group, durableNumber, lowestNumber } = record.value as Watermark & { readonly group: GroupId };
      const slots = marks.#slots.get(group) ?? marks.#add(group, 0);
      slots.firstSlot = slot - (slot % 2);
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
    const slots = this.#slots.get(group) ?? this.#add(group, this.#allocateSlots());
    // Copy the watermark field by field, because this runs for every log block written, and merging with
    // object spread takes three times as long.
    slots.mark = {
      durableNumber: moved.durableNumber ?? slots.mark.durableNumber,
      lowestNumber: moved.lowestNumber ?? slots.mark.lowestNumber,
    };
    if (!slots.isDirty) this.#dirty.push(slots);
    slots.isDirty = true;
    if (this.#writing === null) this.#writeNext();
    this.#timer ??= this.#clock.setTimer(IDLE_MS, () => this.#onIdle());
  }

  /**
   * Encodes the record that will mark block `durableNumber` as durable while that block is still syncing, so
   * that `set` only has to write it.
   */
  prepare(group: GroupId, durableNumber: number): void {
    const slots = this.#slots.get(group);
    if (slots === undefined) return;
    const mark = { durableNumber, lowestNumber: slots.mark.lowestNumber };
    slots.prepared = { mark, bytes: this.#encode(group, mark) };
  }

  /** Resolves when every durability watermark passed to `set` so far has been written and synced. */
  async settle(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    await this.#file.sync();
  }

  async close(): Promise<void> {
    this.#closed = true;
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    while (this.#writing !== null) await this.#writing;
    try {
      await this.#file.sync();
    } finally {
      await this.#file.close();
    }
  }

  /**
   * Writes the durability watermark (highest durable block) of the next group whose value has changed. Only
   * one write is in flight at a time, and only each group's latest value is written.
   */
  #writeNext(): void {
    const slots = this.#dirty.shift();
    if (slots === undefined) return;
    const { group, mark, prepared } = slots;
    const bytes =
      prepared !== null && isSame(prepared.mark, mark) ? prepared.bytes : this.#encode(group, mark);
    slots.isDirty = false;
    slots.prepared = null;
    slots.lastWritten = 1 - slots.lastWritten;
    this.#writing = this.#file
      .writeEncoded(slots.firstSlot + slots.lastWritten, bytes)
      .then(this.#onWritten, this.#onWriteFailed);
  }

  readonly #onWritten = (): void => {
    this.#writing = null;
    this.#written = true;
    this.#writeNext();
  };

  readonly #onWriteFailed = (error: unknown): void => {
    this.#writing = null;
    this.#onFailed(error);
  };

  #encode(group: GroupId, { durableNumber, lowestNumber }: Watermark): Buffer {
    return this.#file.encode({ group, durableNumber, lowestNumber });
  }

  #add(group: GroupId, firstSlot: number): Slots {
    const slots = { group, firstSlot, mark: noWatermark, lastWritten: 1, isDirty: false, prepared: null };
    this.#slots.set(group, slots);
    return slots;
  }

  #allocateSlots(): number {
    this.#nextSlot += 2;
    return this.#nextSlot - 2;
  }

  /**
   * Handles the idle timer. Syncs the watermark file if nothing was written to it since the timer was set,
   * and otherwise restarts the timer.
   */
  #onIdle(): void {
    this.#timer = null;
    if (this.#closed) return;
    if (this.#written) {
      this.#written = false;
      this.#timer = this.#clock.setTimer(IDLE_MS, () => this.#onIdle());
      return;
    }
    this.#file.sync().catch((error: unknown) => this.#onFailed(error));
  }
}

function isSame(a: Watermark, b: Watermark): boolean {
  return a.durableNumber === b.durableNumber && a.lowestNumber === b.lowestNumber;
}
