import type { Clock, TimerHandle } from '../../doors/clock.ts';
import type { Disk } from '../../doors/disk.ts';
import type { GroupId } from '../../raft/identity.ts';
import { SlotFile } from './slot-file.ts';

const IDLE_MS = 10;

/** What is known durable of one group: it was acknowledged. */
export interface Mark {
  /** The highest block. */
  readonly durableNumber: number;
  /** The lowest block that the floor left alive; 0 when there was no floor. */
  readonly lowestNumber: number;
}

const noMark: Mark = { durableNumber: 0, lowestNumber: 0 };

/** The two slots of one group. */
interface Slots {
  readonly group: GroupId;
  /** The first of them. */
  place: number;
  mark: Mark;
  /** Which was written last, 0 or 1. */
  turn: number;
  isUnwritten: boolean;
  /** The mark that will be set next, if all goes well, as it stands in the file. */
  prepared: { readonly mark: Mark; readonly bytes: Buffer } | null;
}

/**
 * What of each group was acknowledged. It is written after each acknowledgement and
 * nobody waits for it; it is synced once nothing was acknowledged for a while, and on close. So it is
 * exact after a killed process, and at most a moment old after a power cut: that is what tells a lost
 * tail from one that never was. Two slots a group take turns, since one may be torn.
 */
export class MarkFile {
  readonly #file: SlotFile;
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  readonly #slots = new Map<GroupId, Slots>();
  /** In the order in which they came. */
  readonly #unwritten: Slots[] = [];
  #nextPlace = 0;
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
    doors: { readonly clock: Clock; readonly onFailed: (error: unknown) => void },
  ): Promise<MarkFile> {
    const { file, records } = await SlotFile.open(disk, path, seed);
    const marks = new MarkFile(file, doors.clock, doors.onFailed);
    marks.#nextPlace = records.length + (records.length % 2);
    for (const [slot, record] of records.entries()) {
      if (record.kind !== 'value') continue;
      const { group, durableNumber, lowestNumber } = record.value as Mark & { readonly group: GroupId };
      const slots = marks.#slots.get(group) ?? marks.#add(group, 0);
      slots.place = slot - (slot % 2);
      const other = slots.mark;
      if (durableNumber < other.durableNumber || lowestNumber < other.lowestNumber) continue;
      slots.mark = { durableNumber, lowestNumber };
      slots.turn = slot % 2;
    }
    return marks;
  }

  get groups(): GroupId[] {
    return [...this.#slots.keys()];
  }

  /** All zero when nothing is known. */
  find(group: GroupId): Mark {
    return this.#slots.get(group)?.mark ?? noMark;
  }

  /** Neither number ever goes back. */
  set(group: GroupId, moved: Partial<Mark>): void {
    const slots = this.#slots.get(group) ?? this.#add(group, this.#takePlace());
    // Field by field, since it is done for every block: two spread objects take three times as long.
    slots.mark = {
      durableNumber: moved.durableNumber ?? slots.mark.durableNumber,
      lowestNumber: moved.lowestNumber ?? slots.mark.lowestNumber,
    };
    if (!slots.isUnwritten) this.#unwritten.push(slots);
    slots.isUnwritten = true;
    if (this.#writing === null) this.#writeNext();
    this.#timer ??= this.#clock.setTimer(IDLE_MS, () => this.#onIdle());
  }

  /** Encodes a mark while the disk is at work for it, so that it only has to be written once it is set. */
  prepare(group: GroupId, durableNumber: number): void {
    const slots = this.#slots.get(group);
    if (slots === undefined) return;
    const mark = { durableNumber, lowestNumber: slots.mark.lowestNumber };
    slots.prepared = { mark, bytes: this.#encode(group, mark) };
  }

  /** All that was set is durable when it resolves. */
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

  /** One write at a time; what came meanwhile follows, the latest only. */
  #writeNext(): void {
    const slots = this.#unwritten.shift();
    if (slots === undefined) return;
    const { group, mark, prepared } = slots;
    const bytes =
      prepared !== null && isSame(prepared.mark, mark) ? prepared.bytes : this.#encode(group, mark);
    slots.isUnwritten = false;
    slots.prepared = null;
    slots.turn = 1 - slots.turn;
    this.#writing = this.#file
      .writeEncoded(slots.place + slots.turn, bytes)
      .then(this.#onWritten, this.#onNotWritten);
  }

  readonly #onWritten = (): void => {
    this.#writing = null;
    this.#written = true;
    this.#writeNext();
  };

  readonly #onNotWritten = (error: unknown): void => {
    this.#writing = null;
    this.#onFailed(error);
  };

  #encode(group: GroupId, { durableNumber, lowestNumber }: Mark): Buffer {
    return this.#file.encode({ group, durableNumber, lowestNumber });
  }

  #add(group: GroupId, place: number): Slots {
    const slots = { group, place, mark: noMark, turn: 1, isUnwritten: false, prepared: null };
    this.#slots.set(group, slots);
    return slots;
  }

  #takePlace(): number {
    this.#nextPlace += 2;
    return this.#nextPlace - 2;
  }

  /** The timer was set by the first of perhaps many marks: it is set again as long as they come. */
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

function isSame(a: Mark, b: Mark): boolean {
  return a.durableNumber === b.durableNumber && a.lowestNumber === b.lowestNumber;
}
