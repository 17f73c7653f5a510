import type { Disk } from '../../../platform/disk.ts';
import type { HardState } from '../../../raft/effect.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { DecodedRecord } from '../format/record.ts';
import type { FoundHardState } from '../recovery/recover.ts';
import { SlotFile } from './slot-file.ts';

export const hardStateNames = ['hard-state-1', 'hard-state-2'] as const;

interface Slot {
  readonly group: GroupId;
  readonly number: number;
  readonly hardState: HardState;
}

type SlotContent = Slot | 'damaged' | null;

/**
 * Stores the term and vote of every group in two files. Each update is written and synced in one file, then
 * in the other. A crash can tear at most one copy, and the other then holds what was acknowledged. If both
 * copies are valid, the one with the higher sequence number wins.
 *
 * The parity of the sequence number selects the file that is written first, which is always the one written
 * last in the previous update. Only that file can differ on disk from how it reads: its sync may have failed
 * while the page cache still shows the new data. Writing it first leaves the reliable copy untouched until
 * this one is durable too.
 */
export class HardStateFiles {
  /**
   * The two files that each hold a copy of every hard state, or null if both are lost, in which case nothing
   * can be written.
   */
  readonly #copies: readonly [SlotFile, SlotFile] | null;
  readonly #slots: SlotContent[] = [];
  readonly #slotIndexes = new Map<GroupId, number>();
  /** The indexes of the slots that are durably blank and can be given to new groups. */
  readonly #free: number[] = [];
  #hasDamagedSlot = false;
  /**
   * The sequence number of the latest update of each slot (one group's hard state). The next update uses one
   * more.
   */
  readonly #numbers: number[] = [];
  #writing: Promise<void> = Promise.resolve();
  /**
   * The indexes of the slots (one per group) whose hard states are waiting to be written. The next write
   * persists them together.
   */
  #waiting: number[] = [];

  private constructor(copies: readonly [SlotFile, SlotFile] | null) {
    this.#copies = copies;
  }

  /**
   * Whether at least one of the two hard-state files exists. Both are created before the identity file, so an
   * existing storage should have them.
   */
  static async exist(disk: Disk, directory: string): Promise<boolean> {
    const names = await disk.list(directory);
    return hardStateNames.some((name) => names.includes(name));
  }

  /**
   * Opens both hard-state files, creating any that is missing, and changes no existing data. The caller must
   * sync the directory.
   */
  static async open(disk: Disk, directory: string, seed: number): Promise<HardStateFiles> {
    const first = await SlotFile.open(disk, `${directory}/${hardStateNames[0]}`, seed);
    const second = await SlotFile.open(disk, `${directory}/${hardStateNames[1]}`, seed).catch(
      async (error: unknown) => {
        await first.file.close().catch(() => {});
        throw error;
      },
    );
    const files = new HardStateFiles([first.file, second.file]);
    const [a, b] = [first.records, second.records];
    for (let slotIndex = 0; slotIndex < Math.max(a.length, b.length); slotIndex += 1) {
      const both = [contentOf(a[slotIndex]), contentOf(b[slotIndex])] as const;
      const slot = newerCopy(both);
      files.#slots.push(slot);
      if (isSlot(slot) && !files.#slotIndexes.has(slot.group)) files.#slotIndexes.set(slot.group, slotIndex);
      if (slot === 'damaged') files.#hasDamagedSlot = true;
      files.#numbers.push(resumeNumber(both));
    }
    return files;
  }

  /**
   * Returns an instance for a storage that has lost both hard-state files. They are not recreated, and every
   * group's vote counts as unknown.
   */
  static lost(): HardStateFiles {
    const files = new HardStateFiles(null);
    files.#slots.push('damaged');
    files.#hasDamagedSlot = true;
    return files;
  }

  /** Whether some hard state is damaged in both files, so that not even its group is known. */
  get hasDamagedSlot(): boolean {
    return this.#hasDamagedSlot;
  }

  /** The groups that have a readable hard state. */
  get groups(): GroupId[] {
    return [...this.#slotIndexes.keys()];
  }

  /**
   * True if the files hold no hard state of any group: none was ever written, or the first write was
   * interrupted before it could be acknowledged.
   */
  get isEmpty(): boolean {
    return this.#slots.every((slot) => slot === null);
  }

  /**
   * Looks up a group's hard state. If some record is damaged in both of the redundant files, its group is
   * unknown, so every group without a readable record reports `damaged`.
   */
  find(group: GroupId): FoundHardState {
    const slot = this.#slots[this.#slotIndexes.get(group) ?? -1];
    if (isSlot(slot)) return { kind: 'found', hardState: slot.hardState };
    return this.#hasDamagedSlot ? { kind: 'damaged' } : { kind: 'none' };
  }

  /**
   * Rewrites the loaded hard states durably to both redundant files, since an earlier process may have left
   * them unsynced. Call it before relying on them. For the same reason it repeats the last step of `erase`
   * for the blank slots. It then shortens the files to the slots in use.
   */
  async settle(): Promise<void> {
    await this.#enqueue([...this.#slotIndexes.values()]);
    const blank = this.#slots.flatMap((slot, slotIndex) => (slot === null ? [slotIndex] : []));
    if (this.#copies === null || blank.length === 0) return;
    await eraseIn(this.#copies[0], blank);
    const used = this.#slots.findLastIndex((slot) => slot !== null) + 1;
    for (const copy of this.#copies) await copy.truncate(used);
    this.#slots.length = used;
    for (const slotIndex of blank.reverse()) if (slotIndex < used) this.#free.push(slotIndex);
  }

  /**
   * Writes a group's hard state, which is durable when the promise resolves. Updates submitted during another
   * write share the next syncs.
   */
  write(group: GroupId, hardState: HardState): Promise<void> {
    const slotIndex = this.#slotIndexes.get(group) ?? this.#allocate(group);
    this.#slots[slotIndex] = { group, number: 0, hardState };
    return this.#enqueue([slotIndex]);
  }

  /**
   * Durably erases the hard states of groups that are no longer written, and frees their slots.
   *
   * The steps undo a group's first write in reverse order: the first file gets sequence number 1 again, the
   * second copy is erased, and then the first. Every state that a crash can leave is therefore one that an
   * interrupted first write can leave too, which no release takes for damage.
   */
  erase(groups: readonly GroupId[]): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      const slotIndexes = groups.flatMap((group) => this.#slotIndexes.get(group) ?? []);
      if (this.#copies === null || slotIndexes.length === 0) return;
      const [first, second] = this.#copies;
      for (const slotIndex of slotIndexes) {
        await first.write(slotIndex, { ...(this.#slots[slotIndex] as Slot), number: 1 });
      }
      await first.sync();
      await eraseIn(second, slotIndexes);
      await eraseIn(first, slotIndexes);
      for (const group of groups) this.#slotIndexes.delete(group);
      for (const slotIndex of slotIndexes) {
        this.#slots[slotIndex] = null;
        this.#free.push(slotIndex);
      }
    });
    return this.#writing;
  }

  async close(): Promise<void> {
    await this.#writing.catch(() => {});
    await Promise.allSettled((this.#copies ?? []).map((copy) => copy.close()));
  }

  #enqueue(slotIndexes: readonly number[]): Promise<void> {
    if (slotIndexes.length === 0) return Promise.resolve();
    const isNext = this.#waiting.length === 0;
    this.#waiting.push(...slotIndexes);
    if (isNext) this.#writing = this.#writing.then(() => this.#writeBoth(this.#waiting.splice(0)));
    return this.#writing;
  }

  async #writeBoth(slotIndexes: readonly number[]): Promise<void> {
    const copies = this.#copies;
    if (copies === null) throw new Error('both hard-state files are missing');
    for (const slotIndex of slotIndexes) this.#numbers[slotIndex] = (this.#numbers[slotIndex] ?? 0) + 1;
    for (const pass of [0, 1]) {
      const touched = new Set<SlotFile>();
      for (const slotIndex of slotIndexes) {
        const slot = this.#slots[slotIndex];
        const number = this.#numbers[slotIndex] ?? 0;
        if (!isSlot(slot)) continue;
        const copy = copies[(number + pass) % 2 === 1 ? 0 : 1];
        await copy.write(slotIndex, { ...slot, number });
        touched.add(copy);
      }
      for (const copy of touched) await copy.sync();
    }
  }

  #allocate(group: GroupId): number {
    const slotIndex = this.#free.pop() ?? this.#slots.length;
    this.#slotIndexes.set(group, slotIndex);
    this.#numbers[slotIndex] = 0;
    return slotIndex;
  }
}

async function eraseIn(copy: SlotFile, slotIndexes: readonly number[]): Promise<void> {
  for (const slotIndex of slotIndexes) await copy.erase(slotIndex);
  await copy.sync();
}

function contentOf(record: DecodedRecord | undefined): SlotContent {
  if (record === undefined || record.kind === 'blank') return null;
  return record.kind === 'invalid' ? 'damaged' : (record.value as Slot);
}

function isSlot(content: SlotContent | undefined): content is Slot {
  return content !== undefined && content !== null && content !== 'damaged';
}

function newerCopy([a, b]: readonly [SlotContent, SlotContent]): SlotContent {
  if (isSlot(a)) return isSlot(b) && b.number > a.number ? b : a;
  if (isSlot(b)) return b;
  // Neither of the two files holds a valid copy of this hard state. A group's first hard state is written to
  // the second file only after it is durable in the first. So if the second copy (`b`) is blank, that write
  // was never acknowledged, and nothing is lost.
  return b === null ? null : 'damaged';
}

/**
 * Chooses the sequence number from which a hard state's updates continue, given its copies in the two files.
 * The next update must first overwrite the copy that may not be durable, so that the reliable one survives a
 * crash. An update with an odd number writes the first file first.
 */
function resumeNumber([a, b]: readonly [SlotContent, SlotContent]): number {
  const highest = Math.max(isSlot(a) ? a.number : 0, isSlot(b) ? b.number : 0);
  if (isSlot(a) && isSlot(b) && a.number === b.number) return highest;
  const isFirstUncertain = isSlot(a) ? isSlot(b) && a.number > b.number : true;
  const next = highest + 1;
  return (next % 2 === 1) === isFirstUncertain ? highest : highest + 1;
}
