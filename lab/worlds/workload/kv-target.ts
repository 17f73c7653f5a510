import type { SessionToken } from '../../../src/node/sessions/session-token.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { KvResult } from './history.ts';
import type { KvCommand, KvQuery } from './kv.ts';

export interface WriteOptions {
  readonly timeoutMs: number;
  /** Whether a replica that is not the leader forwards the command to the leader. */
  readonly forward?: boolean;
}

/** The operations that the clients of the key-value workload can call on the cluster under test. */
export interface ClientTarget {
  /** Returns all replicas, including those that are down, in a fixed order. Never empty. */
  replicas(): readonly NodeId[];
  /**
   * Proposes a command at a replica, and rejects as `RaftNode.propose` does. An error whose `outcomeKnown` is
   * not true leaves the outcome unknown, as when the replica dies with the proposal in flight. If the replica
   * is already down, the error must have `outcomeKnown: true`. The promise may also never settle.
   */
  propose(replica: NodeId, command: KvCommand, options: WriteOptions): Promise<KvResult>;
  read(replica: NodeId, query: KvQuery, options: { readonly timeoutMs: number }): Promise<KvResult>;
  /** Opens a session at a replica. Rejects as `propose` does. */
  openSession(replica: NodeId, options: WriteOptions): Promise<SessionToken>;
  /**
   * Proposes a command in a client session, under the next sequence number of the session's token. If the
   * token lists an earlier sequence number as unanswered, the command is sent as a retry under that number
   * instead.
   */
  proposeIn(
    replica: NodeId,
    token: SessionToken,
    command: KvCommand,
    options: WriteOptions,
  ): Promise<KvResult>;
}
