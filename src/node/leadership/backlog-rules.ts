// The arithmetic of `BacklogHandicap`, as pure functions. A factor is *derived* if the argument beside it fixes
// its value, and *fitted* if it was chosen by trial on workloads (docs/internals/comparing-releases.md).
import type { TimedCall } from '../../common/requests/backlog.ts';
import type { Index } from '../../raft/log/entry.ts';

/** The work that a state machine has done up to some moment. */
export interface Reading {
  readonly busyMs: number;
  readonly appliedIndex: Index;
}

export interface HeldCall extends TimedCall {
  /** Whether the command may be forwarded, and so survives a hand-over. */
  readonly forwards: boolean;
}

/**
 * A successor was at least twice as fast as its leader, so a role that explains the difference doubles its
 * time for an entry. The bounds of 1 and 2 are derived from that, and the value between them is fitted.
 */
const SLOWED_FACTOR = 1.5;

/** Returns the time that the state machine has taken for each entry between two readings. */
export function msPerEntry(from: Reading, to: Reading): number {
  return (to.busyMs - from.busyMs) / Math.max(1, to.appliedIndex - from.appliedIndex);
}

/**
 * Returns whether leading has slowed a member, given its time for an entry in each role. A member that took
 * 10 ms as a follower and takes 25 ms now has been slowed, and any successor would be too. One that takes
 * 12 ms now has not, so a faster member may still do better.
 */
export function isSlowedByRole(pace: { readonly followingMs: number; readonly leadingMs: number }): boolean {
  return pace.leadingMs > SLOWED_FACTOR * pace.followingMs;
}

/**
 * Returns whether a slow leader should finish its held commands before it hands over.
 *
 * A hand-over rejects those that may not be forwarded, so the leader stays if most of them can finish in
 * time. But a load that has kept the gate closed beyond all its timeouts is no burst. If it fails any call,
 * it would go on doing so, and the leader does not stay.
 *
 * @param canFinish - Returns whether a call can finish in time behind `ahead` others.
 */
export function isWorthFinishing(
  held: readonly HeldCall[],
  closedForMs: number,
  canFinish: (call: TimedCall, ahead: number) => boolean,
): boolean {
  const isLasting = held.every(({ timeoutMs }) => timeoutMs < closedForMs);
  const unforwardable = { inTime: 0, late: 0 };
  for (const [ahead, call] of held.entries()) {
    const isInTime = canFinish(call, ahead);
    if (isLasting && !isInTime) return false;
    if (!call.forwards) unforwardable[isInTime ? 'inTime' : 'late'] += 1;
  }
  return unforwardable.inTime > unforwardable.late;
}
