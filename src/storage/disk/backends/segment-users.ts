import type { GroupId } from '../../../raft/identity.ts';

/**
 * A deleted log keeps its metadata until the last segment with one of its blocks is deleted. So that these
 * logs do not pile up, the last segment is ended early once it holds this many for each segment of the shard.
 * The threshold grows with the segments, in case the ended ones cannot be reclaimed.
 */
const DROPPED_PER_SEGMENT = 16;
/**
 * Each dropped group makes a segment count as this much larger when files are chosen for reclaiming. An eighth
 * of it is the most live data that is copied for the sake of one deleted log.
 */
const DROPPED_ALLOWANCE_BYTES = 128 * 1024;

/** The Raft groups that have blocks in one segment file, and whether they still need them. */
export class SegmentUsers {
  /** For each group that may still need the segment, the highest number among its blocks, damaged ones too. */
  readonly highest = new Map<GroupId, number>();
  /** The groups that have compacted away all of their blocks in the segment. */
  readonly #compacted = new Set<GroupId>();
  /** The groups with blocks in the segment whose logs are deleted. */
  readonly dropped = new Set<GroupId>();

  get isPartlyObsolete(): boolean {
    return this.#compacted.size + this.dropped.size > 0;
  }

  get allowanceBytes(): number {
    return this.dropped.size * DROPPED_ALLOWANCE_BYTES;
  }

  isWorthEnding(segments: number): boolean {
    return this.dropped.size >= segments * DROPPED_PER_SEGMENT;
  }

  add(group: GroupId, number: number): void {
    this.highest.set(group, number);
    if (this.#compacted.size > 0) this.#compacted.delete(group);
  }

  dropBelow(group: GroupId, number: number): void {
    if ((this.highest.get(group) ?? number) >= number) return;
    this.highest.delete(group);
    this.#compacted.add(group);
  }

  /** @returns whether the segment holds any block of the group. */
  drop(group: GroupId): boolean {
    if (this.highest.delete(group) || this.#compacted.delete(group)) this.dropped.add(group);
    return this.dropped.has(group);
  }
}

/** The groups whose logs are deleted, but whose blocks are still in some segment files of a shard. */
export class DroppedGroups {
  readonly #waiting = new Map<GroupId, { segments: number; readonly onGone: () => void }>();

  add(group: GroupId, segments: number, onGone: () => void): void {
    if (segments === 0) onGone();
    else this.#waiting.set(group, { segments, onGone });
  }

  /** Call it once the deletion of the segment is durable. */
  segmentDeleted({ dropped }: SegmentUsers): void {
    for (const group of dropped) {
      const waiting = this.#waiting.get(group);
      if (waiting === undefined) continue;
      waiting.segments -= 1;
      if (waiting.segments > 0) continue;
      this.#waiting.delete(group);
      waiting.onGone();
    }
  }
}
