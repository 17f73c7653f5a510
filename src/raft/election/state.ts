import type { MemberId, RequestId } from '../identity.ts';

/** The core's state for leadership transfers and for the stalls that trigger them. */

/**
 * A leadership transfer in progress, during which the leader accepts no proposals; see
 * leadership-transfer.ts.
 */
export interface OngoingLeadershipTransfer {
  readonly leadershipTransferId: RequestId;
  readonly to: MemberId;
  /**
   * Whether the leader steps down as soon as it has sent TimeoutNow. Set when the leader itself is stalled.
   */
  readonly thenStepDown: boolean;
  /** Whether TimeoutNow has been sent. */
  sent: boolean;
}

/** Records which parts of this replica have stopped making progress; see stall.ts. */
export interface StallState {
  /** A storage write has been pending for too long. */
  storageStalled: boolean;
  /** The state machine has been applying one command for too long. */
  stateMachineStalled: boolean;
  /** The free disk space is below the configured reserve. */
  diskNearlyFull: boolean;
  /**
   * The bytes of entries that may still be accepted while the disk is nearly full; see
   * replication/disk-space.ts.
   */
  spareBytes: number;
  /** How long a stalled leader waits before it tries to transfer leadership. */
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
  diskNearlyFull: false,
  spareBytes: 0,
  patienceMs: 0,
  transferredAt: null,
  told: false,
};
