import type { Random } from '../../src/platform/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { MembershipWish, Selector } from '../scenario/scenario.ts';
import { randomChange } from './legal-change.ts';
import { newMetadata } from './membership.ts';
import { resolveSelector } from './resolve-selector.ts';
import type { ResolvedChange, World } from './world.ts';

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
