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
   * Classifies the bytes on disk that follow the group's last intact block and belong to no identifiable
   * block: `none` if there are none, `torn` if an interrupted write could have left all of them, and
   * otherwise `damaged`.
   */
  after(group: GroupId): Stray {
    return this.#afterLastIntact.get(group) ?? this.#all;
  }

  /**
   * Records that the startup scan has reached an intact block of this group. Unidentifiable bytes seen
   * earlier then cannot have been the group's last block, so they are forgotten for this group.
   */
  addIntactBlock(group: GroupId): void {
    this.#afterLastIntact.set(group, 'none');
  }

  /**
   * Records that the startup scan has reached bytes that belong to no identifiable block. They could have
   * been the last block of any group, so `after` reports them for every group until a later intact block of
   * that group is found.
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
