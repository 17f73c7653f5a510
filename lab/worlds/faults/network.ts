import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { type LinkCondition, linkConditionsOf } from '../../model/scenario/link-conditions.ts';
import { appliesTo } from '../../model/scenario/link-settings.ts';
import type { Fault, PartitionShape } from '../../model/scenario/scenario.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import { type ActiveFault, type Targets, unlessAny } from './active-fault.ts';
import type { Effect } from './effects.ts';
import type { Link, LinkDegradation, World } from './world.ts';

/**
 * Injects a network partition, in the shape that `fault` specifies (for example a bridge or a ring), until
 * the fault is healed.
 */
export function injectPartition(
  fault: PartitionShape & { readonly flap?: DurationRange },
  targets: Targets,
  world: World,
  random: Random,
): ActiveFault {
  const { flap } = fault;
  const { what, links } = partitionByShape(fault, targets, world, random);
  const whyNoEffect = unlessAny(watch(links, world, 'link-blocked'), 'nothing was sent over these links');
  if (flap === undefined) return { what, links, whyNoEffect, heal: world.cut(links) };
  return {
    what: `${what}, flapping every ${flap.fromMs}..${flap.toMs} ms`,
    links,
    whyNoEffect,
    heal: world.flap(links, flap),
  };
}

/** The links that a partition cuts, with its description. */
interface Cut {
  readonly what: string;
  readonly links: readonly Link[];
}

/** A link that the world cannot observe is assumed to carry messages. */
function watch(links: readonly Link[], world: World, effect: Effect): (() => boolean)[] {
  return links.map((link) => world.effectsOn?.(link).watch(effect) ?? (() => true));
}

function partitionByShape(fault: PartitionShape, targets: Targets, world: World, random: Random): Cut {
  switch (fault.shape) {
    case 'cut-off':
      return targets.groups === undefined
        ? cutOff(fault.direction, targets, world)
        : split(targets.groups, world);
    case 'bridge':
      return bridge(targets.on, world, random);
    case 'ring':
      return ring(targets.on);
  }
}

/**
 * Partitions the target replicas (`on`) from the replicas in `from`, or from all other machines if `from` is
 * null. The targets can still reach each other, unless `from` includes them.
 */
function cutOff(
  direction: Extract<PartitionShape, { shape: 'cut-off' }>['direction'],
  { on, from }: Targets,
  world: World,
): Cut {
  const others = from ?? world.replicas.filter((id) => !on.includes(id));
  // Also cut the links to spare machines that are not members yet, so that a member added during the
  // partition cannot reach the targets either.
  const outside = from ?? world.machineIds.filter((id) => !on.includes(id));
  const links = on.flatMap((inside) =>
    outside.flatMap((other) => [
      ...(direction === 'incoming' || other === inside ? [] : [{ from: inside, to: other }]),
      ...(direction === 'outgoing' || other === inside ? [] : [{ from: other, to: inside }]),
    ]),
  );
  const otherSide = others.join() === on.join() ? 'each other' : others.join(', ');
  const directionText = direction === 'both' ? '' : `, ${direction} only`;
  return {
    what: `partition: ${on.join(', ')} cut off from ${otherSide}${directionText}`,
    links,
  };
}

/** Cuts all links between different groups. The machines that no group names form one more group. */
function split(groups: readonly (readonly NodeId[])[], { machineIds, replicas }: World): Cut {
  const groupOf = (id: NodeId): number => groups.findIndex((group) => group.includes(id));
  // A worker that no group names still reaches every machine.
  const ids = [...new Set([...machineIds, ...groups.flat()])];
  const links = ids.flatMap((from) =>
    ids.filter((to) => groupOf(from) !== groupOf(to)).map((to) => ({ from, to })),
  );
  const sides = [...groups, replicas.filter((id) => groupOf(id) < 0)].filter((side) => side.length > 0);
  return { what: `partition: ${sides.map((side) => side.join(', ')).join(' | ')}`, links };
}

/**
 * Creates a bridge partition: the voters outside `on` are split into two random halves, as equal as possible,
 * that cannot reach each other, while the replica in `on` still reaches both.
 */
function bridge(on: readonly NodeId[], world: World, random: Random): Cut {
  const left = world.replicas.filter((id) => !on.includes(id));
  const right: NodeId[] = [];
  while (right.length < left.length) right.push(...left.splice(random.integer(0, left.length), 1));
  const links = left.flatMap((one) => right.flatMap((other) => bothWays(one, other)));
  return {
    what: `partition: a bridge, ${left.join(', ')} | ${on.join(', ')} | ${right.join(', ')}`,
    links,
  };
}

/**
 * Partitions the replicas into a ring, in the order of `on`, so that each reaches only its two neighbours.
 */
function ring(on: readonly NodeId[]): Cut {
  const isNeighbour = (one: number, other: number): boolean =>
    Math.abs(one - other) === 1 || Math.abs(one - other) === on.length - 1;
  const links = on.flatMap((one, at) =>
    on.flatMap((other, otherAt) => (otherAt <= at || isNeighbour(at, otherAt) ? [] : bothWays(one, other))),
  );
  return { what: `partition: a ring, ${on.join(' - ')} -`, links };
}

function bothWays(one: NodeId, other: NodeId): Link[] {
  return [
    { from: one, to: other },
    { from: other, to: one },
  ];
}

/**
 * Degrades the links between the target replicas and all other machines, or only those in `from`. If faults
 * overlap on a link, the latest wins.
 */
export function injectNetworkFault(
  fault: Extract<Fault, { kind: 'network' }>,
  { on, from: others }: Targets,
  world: World,
): ActiveFault {
  const ids = [...new Set([...world.machineIds, ...on, ...(others ?? [])])];
  const links = ids
    .flatMap((from) => ids.map((to) => ({ from, to })))
    .filter((link) => appliesTo({ ...fault, on, from: others }, link));
  const heal = world.degrade(links, fault);
  const ends =
    others === null ? `around ${on.join(', ')}` : `between ${on.join(', ')} and ${others.join(', ')}`;
  const where = fault.direction === undefined ? ends : `${ends}, ${fault.direction} only`;
  const settings = linkConditionsOf(fault);
  const describe = (some: readonly LinkCondition[]): string =>
    `network: ${some.map(({ text }) => text).join(', ')} ${where}`;
  const hidden = settings.filter(({ isHiddenByTcp }) => isHiddenByTcp && world.hasRealTcp);
  const applied = settings.filter((setting) => !hidden.includes(setting));
  if (applied.length === 0) return { what: describe(hidden), heal, whyNoEffect: () => HIDDEN_BY_TCP };
  return {
    what: describe(applied),
    links,
    heal,
    whyNoEffect: unlessAny(
      effectsOf(fault).flatMap((effect) => watch(links, world, effect)),
      'no message was affected',
    ),
    ...(hidden.length > 0 && { ineffectivePart: { what: describe(hidden), why: HIDDEN_BY_TCP } }),
  };
}

const HIDDEN_BY_TCP = 'TCP hides duplicates, and any loss below 100%';

/** Loss and duplication affect only the messages that they hit. All other settings affect every message. */
function effectsOf({ latency, bytesPerSecond, lossPerMille, duplicatePerMille }: LinkDegradation): Effect[] {
  if (latency !== null || bytesPerSecond != null || lossPerMille === 0 || duplicatePerMille === 0)
    return ['message-degraded'];
  const effects: Effect[] = [];
  if (lossPerMille !== null) effects.push('message-lost');
  if (duplicatePerMille !== null) effects.push('message-duplicated');
  return effects;
}
