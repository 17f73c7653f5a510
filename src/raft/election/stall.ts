import type { Context } from '../context.ts';
import type { Impairment, Stalled } from '../event.ts';
import type { NodeId } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import type { RaftState } from '../state.ts';
import { currentBackoffMs } from './transfer-backoff.ts';

/**
 * Tracks whether the replica is stalled: its storage or state machine has stopped making progress while the
 * process keeps running, or its disk is nearly full (replication/disk-space.ts). A stalled replica avoids
 * campaigning until it recovers. See stalled-leader.ts for what a stalled leader does.
 */

export function isStalled({ stall }: RaftState): boolean {
  return stall.storageStalled || stall.stateMachineStalled || stall.diskNearlyFull || stall.isolated;
}

export function isStorageStalled({ stall }: RaftState): boolean {
  return stall.storageStalled;
}

export function onStalled({ state }: Context, cause: Stalled): void {
  const { stall } = state;
  if (cause === 'storage') stall.storageStalled = true;
  else stall.stateMachineStalled = true;
  watchStall(state);
}

export function onUnstalled({ state }: Context, cause: Stalled): void {
  const { stall } = state;
  if (cause === 'storage') stall.storageStalled = false;
  else stall.stateMachineStalled = false;
  clearStallIfRecovered(state);
}

/** An isolated replica is treated like one whose state machine is stalled: it votes, but avoids leading. */
export function setIsolated({ state }: Context, isolated: boolean, members: readonly NodeId[]): void {
  state.stall.isolatedMembers = members;
  state.stall.isolated = isolated;
  if (isolated) watchStall(state);
  else clearStallIfRecovered(state);
}

export function onDiskNearlyFull({ state }: Context, spareBytes: number): void {
  if (state.stall.diskNearlyFull) return;
  state.stall.diskNearlyFull = true;
  state.stall.spareBytes = spareBytes;
  // The peers' disks may have filled too, so their earlier reports no longer count (stalled-leader.ts).
  state.fitness.peers = [];
  watchStall(state);
}

export function onDiskHasSpace({ state }: Context): void {
  state.stall.diskNearlyFull = false;
  state.stall.spareBytes = 0;
  clearStallIfRecovered(state);
}

function clearStallIfRecovered(state: RaftState): void {
  const { stall } = state;
  if (isStalled(state)) return;
  stall.told = false;
  state.timers.stall = null;
}

/**
 * Starts the timer after which a stalled leader (one with a hung or nearly full disk, or a hung state
 * machine) tries to transfer leadership. Called when a stall begins, and when a stalled replica becomes
 * leader.
 */
export function watchStall(state: RaftState): void {
  const { timers, now } = state;
  if (state.role !== 'leader' || !isStalled(state)) return;
  // Right after an election or a clock jump, the leader does not know yet which peers are reachable, so it
  // waits one election timeout before it chooses a peer to transfer leadership to. With a nearly full disk, it
  // gives its peers as long to measure theirs.
  const mustWait = state.quorumConfirmedAt === null || state.stall.diskNearlyFull;
  timers.stall ??= now + Math.max(currentBackoffMs(state), mustWait ? state.options.electionTimeoutMaxMs : 0);
}

export function describeImpairment(cause: Impairment): string {
  if (cause === 'divergence') return "its state has diverged from the majority's";
  return cause === 'disk-space' ? 'its disk is nearly full' : `its ${cause} is stalled`;
}

/**
 * Returns the index of the first entry that was submitted to the storage and is not yet durable, or null if
 * there is none.
 */
export function firstPendingWriteIndex({ writes }: RaftState): Index | null {
  return writes.find(({ appendFrom }) => appendFrom !== null)?.appendFrom ?? null;
}
