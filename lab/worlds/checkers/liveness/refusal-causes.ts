import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';

export const refusalsChecker = 'refusals-have-causes';

export const refusalsProperty =
  'A call fails with `Overloaded`, `SQLITE_FULL` or `SQLITE_BUSY`, and a member is unready, only for a documented cause (docs/reference/bounds.md, docs/reference/overload.md, docs/reference/disk-space.md).';

/** A leader hands over within this many election timeouts, which allows for two failed attempts and their backoff. */
const HANDS_OVER_WITHIN = 15;

/** Returns the time in which a member measures its disk, which it does at least once a second, and its leader hears of that. */
export const noticesWithinMs = ({ cluster }: Scenario): number => 2000 + 2 * cluster.electionTimeout.toMs;

/** Returns the time in which a leader without disk space makes way for a majority that has some. */
export const handsOverWithinMs = ({ cluster }: Scenario): number =>
  2000 + HANDS_OVER_WITHIN * cluster.electionTimeout.toMs;

/** The true state of a group when one of its calls was refused for lack of disk space. */
export interface SpaceEvidence {
  readonly beganAtMs: number;
  /** A healthy and connected majority whose disks have had enough space since `sinceMs`, or nothing. */
  readonly majority: readonly NodeId[];
  readonly sinceMs: number;
  /** The latest leader, and when it was elected. */
  readonly leadership: { readonly replica: NodeId; readonly atMs: number } | undefined;
  /** Since when that leader has been unable to accept even a small write, or null if it may have room for one. */
  readonly leaderIsFullSinceMs: number | null;
}

/**
 * Describes why a refusal for lack of disk space was needless, or returns null. A write must fit on the leader and on a
 * majority, and a leader without room must hand over to such a majority (docs/reference/disk-space.md).
 */
export function whySpaceSufficed(scenario: Scenario, evidence: SpaceEvidence): string | null {
  const { beganAtMs, majority, sinceMs, leadership, leaderIsFullSinceMs } = evidence;
  if (majority.length === 0 || leadership === undefined) return null;
  const steadySinceMs = Math.max(sinceMs, leadership.atMs);
  const hadSpace = `${majority.join(', ')} were healthy and had enough disk space`;
  if (majority.includes(leadership.replica))
    return beganAtMs - steadySinceMs > noticesWithinMs(scenario)
      ? `${hadSpace}, and ${leadership.replica} had led since ${Math.round(leadership.atMs)} ms`
      : null;
  if (leaderIsFullSinceMs === null) return null;
  const dueSinceMs = Math.max(steadySinceMs, leaderIsFullSinceMs);
  return beganAtMs - dueSinceMs > handsOverWithinMs(scenario)
    ? `${hadSpace}, and the leader ${leadership.replica} has had no room since ${Math.round(dueSinceMs)} ms without handing over`
    : null;
}
