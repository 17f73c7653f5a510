/** A transport's optional report, which shortens the bootstrap of a host's groups. It is not part of the public contract. */
export interface NewCallers {
  /**
   * How long ago a peer last connected to this endpoint, or infinity if none ever has. It is undefined once any peer has
   * connected as a member of a cluster.
   */
  readonly lastCallMsAgo?: number | undefined;
}
