import type { Random } from '../../src/platform/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { MembershipWish, Selector } from '../scenario/scenario.ts';
import { randomChange } from './legal-change.ts';
import { newMetadata } from './membership.ts';
import type { ResolvedChange, World } from './world.ts';

/**
 * Returns the ids that a scenario's selector (such as `leader` or `minority`) currently matches, in machine
 * order, or null if it refers to the leader and there is none. Explicit ids can name any machine; all other
 * selectors choose among the current voters.
 */
export function resolveSelector(selector: Selector, world: World, random: Random): NodeId[] | null {
  const { replicas } = world;
  switch (selector.kind) {
    case 'ids':
      return world.machineIds.filter((id) => selector.ids.includes(id));
    case 'all':
      return [...replicas];
    case 'leader': {
      const leader =
        selector.group !== undefined && world.leaderOf ? world.leaderOf(selector.group) : world.leader();
      return leader === null ? null : [leader];
    }
    case 'followers': {
      const leader = world.leader();
      if (leader === null) return null;
      const followers = replicas.filter((id) => id !== leader);
      return selector.count === 'all' ? followers : choose(selector.count, followers, random);
    }
    case 'minority':
      return choose(Math.max(1, Math.ceil(replicas.length / 2) - 1), replicas, random);
    case 'majority':
      return choose(Math.floor(replicas.length / 2) + 1, replicas, random);
    case 'random':
      return choose(selector.count, replicas, random);
    case 'it':
      throw new RangeError("the selector 'it' is valid only in a fault that is triggered by an event");
  }
}

/** Returns a uniformly random subset of `count` ids, in their original order. */
function choose(count: number, from: readonly NodeId[], random: Random): NodeId[] {
  const left = [...from];
  while (left.length > count) left.splice(random.integer(0, left.length), 1);
  return left;
}

/**
 * Resolves the selectors of a scenario's membership change to ids, without checking that the change is valid.
 * Returns null if a selector needs the leader and there is none.
 */
export function resolveChange(spec: MembershipWish, world: World, random: Random): ResolvedChange | null {
  const { add, addLearners, promote, replace, any } = spec;
  if (any !== undefined) return randomChange(any, world, random);
  const resolve = (selector: Selector | null): NodeId[] | null =>
    selector === null ? [] : resolveSelector(selector, world, random);
  const demote = resolve(spec.demote);
  const remove = resolve(spec.remove);
  const update = resolve(spec.update ?? null);
  if (demote === null || remove === null || update === null) return null;
  const change = { add, addLearners, promote, demote, remove, replace };
  return update.length === 0 ? change : { ...change, update: update.map((id) => newMetadata(id, random)) };
}
