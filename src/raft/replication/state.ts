import type { MemberId, RequestId } from '../identity.ts';
import type { Term } from '../log/entry.ts';
import type { SnapshotMeta } from '../log/snapshot.ts';

/** The core's replication state, apart from the leader's per-peer progress (progress.ts). */

/** The latest process run (boot) of one member that this replica has received a message from. */
export interface KnownBoot {
  readonly member: MemberId;
  /** The highest boot number (restart count) seen from the member, or reported by another one. */
  boot: number;
  /**
   * The time of the member's last accepted message on the core's clock, or null if there was none. It is moved
   * forward by any time that this process was paused, which must not count as the member's silence.
   */
  heardAt: number | null;
  /**
   * On a leader, the latest heartbeat round at the time the member's current boot number (restart count) was
   * first seen. A response to a later round with a lower boot number reveals a copied or rolled-back data
   * directory.
   */
  sinceRound: number;
  /** Whether the transport has reported the member's process as gone, and no message from it has arrived since. */
  isLost: boolean;
}

/**
 * The rate limiter for snapshot chunks. It enforces `snapshotBytesPerSecondMax` across all peers, and serves
 * them in round-robin order.
 */
export interface SnapshotPacing {
  /**
   * The earliest time at which the rate limit allows the next snapshot chunk to be sent, or null if there is
   * no restriction.
   */
  until: number | null;
  /** The peer that was sent the last snapshot chunk, so that peers can be served in round-robin order. */
  served: MemberId | null;
}

export const noPacing: SnapshotPacing = { until: null, served: null };

/** A snapshot that this replica is receiving from a leader; see snapshot-receive.ts. */
export interface ReceivingSnapshot {
  readonly transferId: RequestId;
  readonly snapshot: SnapshotMeta;
  /** The latest term in which a leader sent a message about this incoming snapshot. */
  term: Term;
  /** The offset up to which the incoming snapshot has been submitted to the storage, one chunk at a time. */
  handedOffset: number;
  /**
   * The offset up to which the storage has written the incoming snapshot, which is reported to the leader. It
   * never exceeds `handedOffset`, up to which data has been submitted to the storage.
   */
  writtenOffset: number;
  /**
   * A small, unordered queue of snapshot chunks that arrived out of order or while another chunk was being
   * written.
   */
  waiting: { readonly offset: number; readonly data: Uint8Array }[];
  /**
   * Whether the last byte of the incoming snapshot has been submitted to the storage. No more messages from
   * the leader are needed then: the storage either stores the snapshot or reports that it failed
   * verification.
   */
  complete: boolean;
  /**
   * Whether the incoming snapshot is verified and durable. It is installed as soon as the state machine is
   * not applying any entries.
   */
  stored: boolean;
}
