import type { GroupId } from '../../../raft/identity.ts';
import type { Scan, ScannedBlock } from '../backends/backend.ts';
import type { StrayBytes } from '../backends/stray-bytes.ts';
import type { StoredBlock } from '../log/stored-block.ts';

/**
 * The blocks found by the scan of one shard, by group. A group's blocks are released once its log is open,
 * because the log then tracks its own blocks and most of these will be compacted away.
 */
export class FoundBlocks {
  readonly stray: StrayBytes;
  readonly unreadable: string | null;
  readonly #byGroup = new Map<GroupId, ScannedBlock[]>();

  constructor({ blocks, stray, unreadable }: Scan) {
    this.stray = stray;
    this.unreadable = unreadable;
    for (const block of blocks) {
      const group = block.intact ? block.header.group : block.group;
      const others = this.#byGroup.get(group);
      if (others === undefined) this.#byGroup.set(group, [block]);
      else others.push(block);
    }
  }

  get groups(): GroupId[] {
    return [...this.#byGroup.keys()];
  }

  get isEmpty(): boolean {
    return this.#byGroup.size === 0 && this.stray.all === 'none';
  }

  of(group: GroupId): readonly ScannedBlock[] {
    return this.#byGroup.get(group) ?? [];
  }

  /** Returns a group's intact blocks in number order. */
  intactOf(group: GroupId): StoredBlock[] {
    return this.of(group)
      .filter((block) => block.intact)
      .sort((a, b) => a.header.number - b.header.number);
  }

  /**
   * Returns the blocks that make up a group's log, in order, given their numbers from the recovery verdict.
   */
  liveOf(group: GroupId, numbers: readonly number[]): StoredBlock[] {
    const live = new Set(numbers);
    return this.intactOf(group).filter(({ header }) => live.has(header.number));
  }

  release(group: GroupId): void {
    this.#byGroup.delete(group);
  }
}
