import type { Random } from '../../platform/random.ts';
import type { ClusterId, Incarnation } from '../../raft/identity.ts';

/**
 * Creates a cluster id from which its creator can be recognized: the second half is the first half XORed with
 * the creator's incarnation.
 *
 * A replica that restarts with a cluster id but an empty log needs this. Either it created the cluster and
 * was killed before writing the first entry, or it was killed while being admitted, and nothing else in the
 * storage distinguishes the two. The creator may bootstrap again under that id. A replica that was being
 * admitted must not: it would lead a second cluster with the id of the first, and their logs could not be
 * kept apart.
 *
 * Incarnations are random, so ids from two creators are no more likely to collide than fully random ids.
 */
export function newClusterId(creator: Incarnation, random: Random): ClusterId {
  const bytes = Buffer.from(random.bytes(2 * HALF_BYTES));
  mix(bytes.subarray(0, HALF_BYTES), creator).copy(bytes, HALF_BYTES);
  return bytes.toString('hex');
}

/**
 * Whether this incarnation created the cluster id. False for ids from earlier releases, which are fully
 * random.
 */
export function isCreatedBy(creator: Incarnation, clusterId: ClusterId): boolean {
  const bytes = Buffer.from(clusterId, 'hex');
  return mix(bytes.subarray(0, HALF_BYTES), creator).equals(bytes.subarray(HALF_BYTES));
}

const HALF_BYTES = 4;

function mix(half: Uint8Array, creator: Incarnation): Buffer {
  const mask = Buffer.from(creator, 'hex');
  return Buffer.from(half.map((byte, at) => byte ^ (mask[at] ?? 0)));
}
