import type { Random } from '../../src/platform/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { Fault, PartitionShape } from '../scenario/scenario.ts';
import type { DurationRange } from '../scenario/values/duration-range.ts';
import type { ActiveFault, Targets } from './active-fault.ts';
import type { Link, World } from './world.ts';

/**
 * Injects a network partition, in the shape that `fault` specifies (for example a bridge or a ring), until
 * the fault is healed.
 */
export function injectPartition(
  fault: PartitionShape & { readonly flap?: DurationRange },
  targets: Targets,
  target: World,
  random: Random,
): ActiveFault {
  const { flap } = fault;
  if (flap === undefined) return partitionByShape(fault, targets, target, random);
  const cuts: Link[] = [];
  const world: Partitionable = {
    replicas: target.replicas,
    machineIds: target.machineIds,
    cut: (links) => {
      cuts.push(...links);
      return () => {};
    },
  };
  const { what } = partitionByShape(fault, targets, world, random);
  return { what: `${what}, flapping every ${flap.fromMs}..${flap.toMs} ms`, heal: target.flap(cuts, flap) };
}

type Partitionable = Pick<World, 'replicas' | 'machineIds' | 'cut'>;

function partitionByShape(
  fault: PartitionShape,
  targets: Targets,
  world: Partitionable,
  random: Random,
): ActiveFault {
  switch (fault.shape) {
    case 'cut-off':
      return cutOff(fault.direction, targets, world);
    case 'bridge':
      return bridge(targets.on, world, random);
    case 'ring':
      return ring(targets.on, world);
  }
}

/**
 * Partitions the target replicas (`on`) from the replicas in `from`, or from all other machines if `from` is
 * null. The targets can still reach each other, unless `from` includes them.
 */
function cutOff(
  direction: Extract<PartitionShape, { shape: 'cut-off' }>['direction'],
  { on, from }: Targets,
  world: Partitionable,
): ActiveFault {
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
  const directionText = direction === 'both' ? '' : `, ${direction} only`;
  return {
    what: `partition: ${on.join(', ')} cut off from ${others.join(', ')}${directionText}`,
    heal: world.cut(links),
  };
}

/**
 * Creates a bridge partition: the voters outside `on` are split into two random halves, as equal as possible,
 * that cannot reach each other, while the replica in `on` still reaches both.
 */
function bridge(on: readonly NodeId[], world: Partitionable, random: Random): ActiveFault {
  const left = world.replicas.filter((id) => !on.includes(id));
  const right: NodeId[] = [];
  while (right.length < left.length) right.push(...left.splice(random.integer(0, left.length), 1));
  const heal = world.cut(left.flatMap((one) => right.flatMap((other) => bothWays(one, other))));
  return {
    what: `partition: a bridge, ${left.join(', ')} | ${on.join(', ')} | ${right.join(', ')}`,
    heal,
  };
}

/**
 * Partitions the replicas into a ring, in the order of `on`, so that each reaches only its two neighbours.
 */
function ring(on: readonly NodeId[], world: Partitionable): ActiveFault {
  const isNeighbour = (one: number, other: number): boolean =>
    Math.abs(one - other) === 1 || Math.abs(one - other) === on.length - 1;
  const links = on.flatMap((one, at) =>
    on.flatMap((other, otherAt) => (otherAt <= at || isNeighbour(at, otherAt) ? [] : bothWays(one, other))),
  );
  return { what: `partition: a ring, ${on.join(' - ')} -`, heal: world.cut(links) };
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
  const isAffected = (one: NodeId, other: NodeId): boolean =>
    on.includes(one) && (others === null || others.includes(other));
  const links = world.machineIds.flatMap((from) =>
    world.machineIds
      .filter((to) => from !== to && (isAffected(from, to) || isAffected(to, from)))
      .map((to) => ({ from, to })),
  );
  const heal = world.degrade(links, fault);
  const parts = [
    fault.latency === null ? null : `latency ${fault.latency.fromMs}..${fault.latency.toMs} ms`,
    fault.lossPerMille === null ? null : `loss ${fault.lossPerMille / 10}%`,
    fault.duplicatePerMille === null ? null : `duplicates ${fault.duplicatePerMille / 10}%`,
    fault.bytesPerSecond == null ? null : `${fault.bytesPerSecond} bytes a second`,
  ].filter((part) => part !== null);
  const where =
    others === null ? `around ${on.join(', ')}` : `between ${on.join(', ')} and ${others.join(', ')}`;
  return {
    what: `network: ${parts.join(', ')} ${where}`,
    heal,
  };
}
