/** A server's name, chosen by the operator: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
export type NodeId = string;
/**
 * A random id of 16 lower-case hex digits, generated when a storage is created. A server whose disk was wiped
 * gets a new incarnation and counts as a different server.
 */
export type Incarnation = string;
/** A random id of 16 lower-case hex digits, generated when the cluster is bootstrapped. */
export type ClusterId = string;
/**
 * The name of a Raft group. Each group has its own log, and several groups can share a storage and a network
 * endpoint. The name uses the same characters as a NodeId.
 */
export type GroupId = string;

/** The identity of a member in a configuration: its node id together with the incarnation of its storage. */
export interface MemberId {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/**
 * Identifies one run of a member. The boot number `boot` is 1 when its storage is first opened, and increases
 * by one each time it is reopened.
 */
export interface ReplicaId extends MemberId {
  readonly boot: number;
}

/** How many of its last hex digits the incarnation of a hosted replica shares with that of its host's storage. */
const STORAGE_DIGITS = 6;

/**
 * Returns an incarnation for a replica that starts afresh in a storage that it shares with other groups.
 *
 * @param random - A new random incarnation.
 */
export function incarnationIn(storage: Incarnation, random: Incarnation): Incarnation {
  return `${random.slice(0, -STORAGE_DIGITS)}${storage.slice(-STORAGE_DIGITS)}`;
}

/**
 * Whether a replica's incarnation is that of the storage, or was made from it by `incarnationIn`. An endpoint
 * presents only its storage's incarnation. A wrong match is possible, so use this only to choose an address.
 */
export function isStoredIn(replica: Incarnation, storage: Incarnation): boolean {
  return replica.slice(-STORAGE_DIGITS) === storage.slice(-STORAGE_DIGITS);
}

export function sameMember(a: MemberId, b: MemberId): boolean {
  return a.id === b.id && a.incarnation === b.incarnation;
}

/**
 * The id of a write, load, read or other request. It includes the replica's boot number (restart count), so
 * ids are not reused after a restart.
 */
export interface RequestId {
  readonly boot: number;
  /** The number of the request, which starts again at 1 each time the replica restarts. */
  readonly sequence: number;
}

export function sameBoot(one: ReplicaId, other: ReplicaId): boolean {
  return one.boot === other.boot && sameMember(one, other);
}

/** Identifies a member together with its incarnation. */
export type MemberKey = string;

export const keyOf = ({ id, incarnation }: MemberId): MemberKey => `${id}/${incarnation}`;
