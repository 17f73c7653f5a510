import type { MemberId, NodeId, RequestId } from '../identity.ts';

/**
 * The Raft core's state for leadership transfers, and for the stalls of a leader's storage or state machine
 * that trigger a transfer.
 */

/**
 * A leadership transfer in progress, during which the leader accepts no proposals; see
 * leadership-transfer.ts.
 */
export interface OngoingLeadershipTransfer {
  readonly leadershipTransferId: RequestId;
  readonly to: MemberId;
  /**
   * Whether the leader steps down as soon as it has sent TimeoutNow to the transfer target. Set when the
   * reason for the transfer is the leader's own stalled storage or state machine, or its nearly full disk.
   */
  readonly thenStepDown: boolean;
  /** Whether the leader has sent TimeoutNow to the target of this leadership transfer. */
  sent: boolean;
}

/** Records which parts of this replica have stopped making progress; see stall.ts. */
export interface StallState {
  /** A storage write has been pending for too long. */
  storageStalled: boolean;
  /** The state machine has been applying one command for too long. */
  stateMachineStalled: boolean;
  /** The state machine has diverged from the majority's, and the replica has stopped serving. */
  isolated: boolean;
  /** The members that are expected to be isolated, and would therefore ignore a leadership transfer. */
  isolatedMembers: readonly NodeId[];
  /** The free disk space is below the configured reserve. */
  diskNearlyFull: boolean;
  /**
   * The bytes of entries that may still be accepted while the disk is nearly full; see
   * replication/disk-space.ts.
   */
  spareBytes: number;
  /**
   * The current backoff: how long a leader whose disk or state machine is stalled waits before it tries to
   * transfer leadership.
   */
  patienceMs: number;
  transferredAt: number | null;
  /**
   * Whether the leader has already reported, during the current stall, that no peer can take over leadership
   * (the `no-transfer-target` event).
   */
  told: boolean;
}

export const noStall: StallState = {
  storageStalled: false,
  stateMachineStalled: false,
  isolated: false,
  isolatedMembers: [],
  diskNearlyFull: false,
  spareBytes: 0,
  patienceMs: 0,
  transferredAt: null,
  told: false,
};
