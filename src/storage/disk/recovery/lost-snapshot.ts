import type { LogPosition, SnapshotMeta } from '../../contract.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { type Records, recover, type Verdict } from './recover.ts';

/**
 * Classifies a log whose floor (compaction point) relies on a snapshot that is missing or damaged. A floor
 * becomes durable only after its snapshot (paper 7), and a snapshot is deleted only once a later one exists,
 * so the disk must have lost it.
 *
 * The snapshot held committed entries. Losing it is equivalent to a hole in the log, starting at index 1 or
 * after an older snapshot:
 *
 *    floor 7/3, blocks of 8 9            no snapshot          1 to 7 are missing
 *                                        a snapshot at 4      5 6 7 are missing
 *
 * The log's last index and term are still known, so the replica can vote safely (5.4.1), but it neither
 * campaigns nor applies entries. The floor identifies an entry that every leader's log holds (5.4.3), and any
 * replica that holds it also holds those before it (Log Matching, 5.3). They can be requested like those of
 * any hole, and a leader's snapshot replaces them if no replica has them.
 *
 * The floor on disk is kept. With or without its snapshot, it shows which blocks are live and that its entry
 * is committed. The log is classified again on every open, possibly with part of the hole filled.
 *
 * @param snapshot - The newest intact snapshot, or null if there is none.
 * @returns null if the floor's snapshot is not lost.
 */
export function classifyLostSnapshot(
  records: Records,
  floor: FloorRecord | null,
  snapshot: SnapshotMeta | null,
): { readonly verdict: Verdict; readonly floor: FloorRecord } | null {
  if (floor === null || !isLost(floor, snapshot)) return null;
  const { index, term, configuration } = snapshot ?? { index: 0, term: 0, configuration: null };
  const below = { index, term };
  return { verdict: recover({ ...records, below }), floor: { ...floor, ...below, configuration } };
}

function isLost(floor: FloorRecord, snapshot: SnapshotMeta | null): boolean {
  return floor.index > (snapshot?.index ?? 0);
}

/**
 * Classifies a log that ends before a damaged snapshot. A snapshot from a leader may be acknowledged as soon
 * as it is durable, before the matching compaction point is written, so losing it loses the end of the
 * acknowledged log. A crash cannot cause this, because a snapshot file gets its final name only after its
 * content is synced.
 *
 * There is no way to know whether entries beyond the log's end were acknowledged, so the verdict is
 * `tail-lost`.
 *
 * @returns null if the log reaches the snapshot: it holds that entry, or one of a later term (paper 5.4.3).
 */
export function classifyDamagedSnapshot(
  verdict: Extract<Verdict, { readonly kind: 'clean' }>,
  damaged: LogPosition | null,
): Verdict | null {
  const { end, nextNumber } = verdict;
  if (damaged === null || end.term > damaged.term) return null;
  if (end.term === damaged.term && end.index >= damaged.index) return null;
  const why = `the snapshot at index ${damaged.index} is damaged, and may have included entries that the log does not hold`;
  return { ...verdict, kind: 'tail-lost', lost: { from: nextNumber, to: nextNumber }, why };
}
