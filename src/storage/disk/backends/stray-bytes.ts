import type { GroupId } from '../../../raft/identity.ts';
import type { Stray } from '../recovery/recover.ts';

/**
 * Tracks the bytes of a shard that cannot be attributed to any block. They could have been a block of any
 * group. Only those after a group's last intact block matter to that group, because an earlier loss shows as
 * a gap in its block numbers.
 */
export class StrayBytes {
  readonly #afterLastIntact = new Map<GroupId, Stray>();
  #all: Stray = 'none';

  get all(): Stray {
    return this.#all;
  }

  /**
   * Returns the worst state (`none`, `torn` or `damaged`) of the bytes that follow the group's last intact
   * block and belong to no identifiable block.
   */
  after(group: GroupId): Stray {
    return this.#afterLastIntact.get(group) ?? this.#all;
  }

  /**
   * Records that the scan has reached an intact block of this group, so that unidentifiable bytes seen
   * earlier no longer count for the group.
   */
  addIntactBlock(group: GroupId): void {
    this.#afterLastIntact.set(group, 'none');
  }

  /**
   * Records that the scan has reached bytes that belong to no identifiable block. They count against every
   * group.
   */
  addStray(stray: Stray): void {
    this.#all = worse(this.#all, stray);
    for (const [group, known] of this.#afterLastIntact) this.#afterLastIntact.set(group, worse(known, stray));
  }
}

function worse(a: Stray, b: Stray): Stray {
  const found = [a, b];
  if (found.includes('damaged')) return 'damaged';
  return found.includes('torn') ? 'torn' : 'none';
}
