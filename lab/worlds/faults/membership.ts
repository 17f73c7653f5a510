import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Metadata } from '../../../src/raft/membership/configuration.ts';
import type { ResolvedChange } from './world.ts';

/**
 * Generates random application metadata for a cluster member, so that a membership change that sets it
 * differs from the member's current metadata.
 */
export function newMetadata(
  id: NodeId,
  random: Random,
): { readonly id: NodeId; readonly metadata: Metadata } {
  return { id, metadata: { asked: `${random.integer(0, 1_000_000_000)}` } };
}

/** Returns every replica id that a membership change mentions. */
export function namedIn(change: ResolvedChange): NodeId[] {
  const { add, addLearners, promote, demote, remove, replace, update = [] } = change;
  return [
    ...add,
    ...addLearners,
    ...promote,
    ...demote,
    ...remove,
    ...replace.flatMap(({ id, by }) => [id, by]),
    ...update.map(({ id }) => id),
  ];
}

/** Returns the ids of the replicas that a membership change adds to the cluster. */
export function newcomersOf({ add, addLearners, replace }: ResolvedChange): NodeId[] {
  return [...add, ...addLearners, ...replace.map(({ by }) => by)];
}

/** Describes a membership change, for example `add n4, n5; remove n1`. */
export function describeChange(change: ResolvedChange): string {
  const { add, addLearners, promote, demote, remove, replace, update = [] } = change;
  const parts: [string, readonly string[]][] = [
    ['add', add],
    ['add as learner', addLearners],
    ['promote', promote],
    ['demote', demote],
    ['remove', remove],
    ['replace', replace.map(({ id, by }) => `${id} by ${by}`)],
    ['change the metadata of', update.map(({ id }) => id)],
  ];
  return parts.flatMap(([verb, ids]) => (ids.length === 0 ? [] : [`${verb} ${ids.join(', ')}`])).join('; ');
}
