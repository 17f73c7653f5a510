import type { Random } from '../../platform/random.ts';
import type { ClusterId, Incarnation } from '../../raft/identity.ts';

/**
 * Creates a cluster id that identifies the node that bootstrapped it: the second half is the first half XORed
 * with the creator's incarnation. Nothing else in the storage distinguishes a creator that was killed after
 * persisting the id, but before the first entry, from a replica that was killed while being admitted. The
 * creator may bootstrap again under that id. If the other replica did, it would lead a second cluster with
 * the id of the first, and their logs could not be kept apart.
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
