import { sizes } from '../../../platform/sizes.ts';
import type { GroupId } from '../../../raft/identity.ts';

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
    return this.dropped.size * sizes.droppedLogAllowanceBytes;
  }

  isWorthEnding(segments: number): boolean {
    return this.dropped.size >= segments * sizes.droppedLogsPerSegment;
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
