// What the transports, nodes and hosts of this package tell each other beyond the contract. It is not public.
import type { NodeId } from '../raft/identity.ts';

/**
 * An optional report of a `LocalEndpoint`, which keeps the transport from replacing connections that are fast
 * enough.
 */
export interface ElectionTimeouts {
  /** Returns the longest `electionTimeoutMinMs` of the groups that have this peer. */
  electionTimeoutMinMs?(peer: NodeId): number;
}

/**
 * The key of an internal option of `tcpTransport`. If it is true and `listen` is on `0.0.0.0`, the transport
 * accepts connections over IPv6 too, where the machine allows that.
 */
export const ALSO_IPV6 = Symbol('also IPv6');

/** A transport's optional report, which shortens the bootstrap of a host's groups. */
export interface NewCallers {
  /**
   * How long ago a peer last connected to this endpoint, or infinity if none ever has. It is undefined once
   * any peer has connected as a member of a cluster.
   */
  readonly lastCallMsAgo?: number | undefined;
}
